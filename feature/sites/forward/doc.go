// Package forward passes a request of net/http's server to another server, and the response back, both unchanged.
//
// It replaces httputil.ReverseProxy, which rewrites targets, and http.Transport for HTTP/1.1, which hands each request between three
// goroutines. net/http still parses everything. A request without a body runs in the goroutine of its handler alone.
//
// A handler calls [Normalize], may edit the request, calls [Client.Send] once for each backend that it tries, and then
// [Response.Relay]. Start reading at client.go.
package forward
