package slacktest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// File is a file that an app has uploaded.
type File struct {
	AltText, ThreadTS string
	Content           []byte
	announcedLength   int
}

// SharedFiles delivers the files whose upload was completed into the channel.
func (s *FakeWorkspace) SharedFiles() <-chan File { return s.sharedFiles }

// handleUploads enforces Slack's three steps: get a URL, post the announced bytes to it, and complete the upload once.
func (s *FakeWorkspace) handleUploads(mux *http.ServeMux) {
	const invalid = `{"ok":false,"error":"invalid_arguments"}`
	pending, count := map[string]*File{}, 0
	s.sharedFiles = make(chan File, 1000)
	mux.HandleFunc("POST /api/files.getUploadURLExternal", s.newFormHandler(func(r *http.Request) string {
		length, _ := strconv.Atoi(r.PostFormValue("length"))
		if length <= 0 || r.PostFormValue("filename") == "" || len(r.PostFormValue("alt_txt")) > 1000 {
			return invalid
		}
		count++
		id := fmt.Sprintf("F%07d", count)
		pending[id] = &File{AltText: r.PostFormValue("alt_txt"), announcedLength: length}
		return fmt.Sprintf(`{"ok":true,"upload_url":%q,"file_id":%q}`, s.URL+"/upload/"+id, id)
	}))
	mux.HandleFunc("POST /upload/{id}", func(w http.ResponseWriter, r *http.Request) {
		content, err := io.ReadAll(r.Body)
		s.mu.Lock()
		defer s.mu.Unlock()
		if file := pending[r.PathValue("id")]; err == nil && file != nil && len(content) == file.announcedLength {
			file.Content = content
			return
		}
		http.Error(w, "not the announced file", http.StatusBadRequest)
	})
	mux.HandleFunc("POST /api/files.completeUploadExternal", s.newFormHandler(func(r *http.Request) string {
		var files []struct{ ID string }
		if json.Unmarshal([]byte(r.PostFormValue("files")), &files) != nil || len(files) != 1 || r.PostFormValue("channel_id") == "" {
			return invalid
		}
		file := pending[files[0].ID]
		if file == nil || file.Content == nil {
			return `{"ok":false,"error":"file_not_found"}`
		}
		delete(pending, files[0].ID)
		file.ThreadTS = r.PostFormValue("thread_ts")
		s.sharedFiles <- *file
		return `{"ok":true}`
	}))
}

func (s *FakeWorkspace) newFormHandler(respond func(*http.Request) string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.Header.Get("Authorization"), "Bearer xoxb-") {
			_, _ = fmt.Fprint(w, `{"ok":false,"error":"not_authed"}`)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		_, _ = fmt.Fprint(w, respond(r))
	}
}
