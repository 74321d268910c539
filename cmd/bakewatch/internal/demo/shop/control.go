package shop

import "net/http"

// StartControl adds one instance of a known version, on a port of its own. It gets its share of the traffic.
// The one before must have been stopped.
func (s *Shop) StartControl(name string) error {
	s.deployMu.Lock()
	defer s.deployMu.Unlock()
	v, err := s.findVersionToStart(name)
	if err != nil {
		return err
	}
	listeners, err := openLocalListeners(s.ctx, 1)
	if err != nil {
		return err
	}
	control := s.openInstance(listeners[0])
	control.startVersionAndStopPrevious(s.ctx, v)
	s.control.Store(control)
	return nil
}

// StopControl returns when that instance has finished its requests. It does nothing if there is none.
func (s *Shop) StopControl() {
	control := s.control.Swap(nil)
	if control == nil {
		return
	}
	control.stopVersion()
	<-control.versionStoppedCh
	_ = control.listener.Close()
}

// handleTargets is for Prometheus' HTTP service discovery, by which it finds a control.
func (s *Shop) handleTargets(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, []map[string][]string{{"targets": s.InstanceAddresses()}})
}
