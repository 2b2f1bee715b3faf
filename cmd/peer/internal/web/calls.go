package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
)

// maxRequest bounds a request of the page, in bytes.
const maxRequest = 8 << 20

// failure is an error in the form that the page gets.
type failure struct {
	Code    string `json:"code,omitempty"`
	Message string `json:"message"`
}

func failureOf(err error) failure {
	err = client.AsError(err)
	out := failure{Message: err.Error()}
	if known, ok := errors.AsType[*api.Error](err); ok {
		out.Code = known.Code
	}
	return out
}

// encode returns a value as JSON. Messages of the API keep their zero values, so that the page needs no defaults.
func encode(value any) ([]byte, error) {
	if m, ok := value.(proto.Message); ok {
		return protojson.MarshalOptions{EmitDefaultValues: true}.Marshal(m)
	}
	return json.Marshal(value)
}

func decode(data []byte, into any) (err error) {
	if m, ok := into.(proto.Message); ok {
		err = protojson.Unmarshal(data, m)
	} else {
		err = json.Unmarshal(data, into)
	}
	if err != nil {
		return fmt.Errorf("read the page's request: %w", err)
	}
	return nil
}

func respond(w http.ResponseWriter, status int, value any) {
	data, err := encode(value)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}

	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(data) // the browser may have gone
}

// call serves a function whose request and answer are JSON, or messages of the API.
func call[Request, Answer any](do func(context.Context, *Request) (Answer, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := new(Request)
		data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
		if err == nil {
			err = decode(data, request)
		}
		if err != nil {
			respond(w, http.StatusBadRequest, failureOf(err))
			return
		}

		answer, err := do(r.Context(), request)
		if err != nil {
			respond(w, http.StatusUnprocessableEntity, failureOf(err))
			return
		}
		respond(w, http.StatusOK, answer)
	})
}
