package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"starling.dev/starling/internal/syncs"
)

// restore is one `peer rollback --with-data`.
type restore struct {
	invocation
	app string
	// marker is a row that the app has stored between the snapshot and the command, or "" if it has stored none.
	marker string
}

// rollBackWithData updates an app with a snapshot, stores a marker, and goes back.
func rollBackWithData(s *storm, st step) {
	began := time.Now().Add(-patience) // an answer may arrive that long after its write
	if !s.apply(st.machine, s.workload(st.app, s.numbers.Add(1), flawless), "--snapshot") {
		return
	}

	s.hold(st.hold / 3)
	marker, _ := s.mark(st.other, st.app)
	s.visitors.mayLoseRows(st.app, began)
	done := s.command(st.machine, "", "rollback", "deployment/"+st.app, "--with-data", "--yes")
	s.restores.add(restore{done, st.app, marker})
}

// mark stores a new row in an app, and returns it once that is acknowledged. Each attempt has its own row, since an attempt that
// has failed may still arrive later.
func (s *storm) mark(machine int, app string) (row string, isStored bool) {
	const attempts = 5
	for range attempts {
		row = fmt.Sprint("marker-", s.numbers.Add(1))
		if _, err := s.visit(machine, app, http.MethodPost, "/"+row, patience); err == nil {
			s.report.say("%s has stored %s", app, row)
			return row, true
		}
		if !syncs.After(s.round, visitEvery) {
			break
		}
	}
	return "", false
}

// judgeData checks that each app has its acknowledged rows, and none that a rollback has promised to take.
func (j *judge) judgeData(context.Context) error {
	for _, app := range withData {
		rows, err := j.rows(app)
		if err != nil {
			j.report.breach("the rows of %s can't be read: %v", app, err)
			continue
		}
		j.visitors.judgeRows(app, rows)
		j.report.breachIf(checkRestores(j.restores.all(), app, rows))
	}
	return nil
}

// checkRestores returns an error if an app has the marker of its last rollback with data, although that has succeeded. Earlier ones
// don't count, since a rollback may undo the one before it.
func checkRestores(restores []restore, app string, rows []string) error {
	for _, r := range slices.Backward(restores) {
		if r.app != app {
			continue
		}
		if r.succeeded() && slices.Contains(rows, r.marker) {
			const format = "the rollback of %s with its data has exited with 0 at %s, but %s from after the snapshot is still there"
			return fmt.Errorf(format, app, clock(r.ended), r.marker)
		}
		return nil
	}
	return nil
}
