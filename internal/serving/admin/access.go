package admin

import "net/http"

// accessStatus returns the handler for GET /v1/access.
func accessStatus(getView func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		v := getView()
		if v.Access == nil {
			http.Error(w, "the broker is starting", http.StatusServiceUnavailable)
			return
		}
		answer(w, v.Access())
	}
}
