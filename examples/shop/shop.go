package main

import (
	"database/sql"
	_ "embed"
	"html/template"
	"log"
	"net/http"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/scsstore"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// shop is the web application of one replica.
type shop struct {
	name     string // of the replica
	db       *sql.DB
	users    *cluster.Cache[user]
	sessions *scs.SessionManager
	store    *scsstore.Store // of the sessions
	endings  *endings
	bus      *pubsub.Bus
}

func newShop(node *cluster.Node, db *sql.DB) (*shop, error) {
	users, err := newUsers(node, db)
	if err != nil {
		return nil, err
	}
	store, err := scsstore.New(node, scsstore.Options{UserKey: "login"})
	if err != nil {
		return nil, err
	}
	sessions := scs.New() // its cookies are HttpOnly and SameSite=Lax
	sessions.Store = store
	sessions.Codec = scsstore.GobCodec{}
	sessions.Cookie.Secure = false // true behind HTTPS
	return &shop{node.Name(), db, users, sessions, store, newEndings(store), pubsub.Open(node)}, nil
}

func (s *shop) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.home)
	mux.HandleFunc("POST /login", s.login)
	mux.HandleFunc("POST /profile", s.profile)
	mux.HandleFunc("POST /logout", s.logout)
	s.handleDevices(mux)
	h := s.sessions.LoadAndSave(http.MaxBytesHandler(mux, 64<<10))
	h = http.NewCrossOriginProtection().Handler(h) // refuses forms of other sites
	h = http.TimeoutHandler(h, 20*time.Second, "This took too long. Please try again.")
	return s.endings.before(s.withLive(h), s.sessions.Cookie.Name)
}

// home shows the login or the profile.
func (s *shop) home(w http.ResponseWriter, r *http.Request) {
	login := s.sessions.GetString(r.Context(), "login")
	if login == "" {
		s.show(w, http.StatusOK, "", nil)
		return
	}
	u, err := s.users.Get(r.Context(), login)
	if err != nil {
		fail(w, err, "Please try again.")
		return
	}
	s.show(w, http.StatusOK, s.sessions.PopString(r.Context(), "message"), &u)
}

func (s *shop) login(w http.ResponseWriter, r *http.Request) {
	ctx, login := r.Context(), r.PostFormValue("login")
	ok, err := s.passwordIs(ctx, login, r.PostFormValue("password"))
	if err != nil {
		fail(w, err, "Please try again.")
		return
	}
	if !ok {
		s.show(w, http.StatusUnauthorized, "The name or the password is wrong.", nil)
		return
	}
	if err := s.sessions.RenewToken(ctx); err != nil { // somebody else may know the old one
		fail(w, err, "Please try again.")
		return
	}
	s.sessions.Put(ctx, "login", login)
	s.noteDevice(r)
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// profile saves the profile.
func (s *shop) profile(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	if login := s.sessions.GetString(ctx, "login"); login != "" {
		err := r.ParseForm() // fails if a part of the form is missing
		if err == nil {
			err = s.changeUser(ctx, login, user{r.PostForm.Get("name"), r.PostForm.Get("town")})
		}
		if err != nil {
			fail(w, err, "Please go back and save again.")
			return
		}
		s.announce(login)
		s.sessions.Put(ctx, "message", "Your profile is saved.")
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// logout ends the session on all replicas. Only without an error is that certain.
func (s *shop) logout(w http.ResponseWriter, r *http.Request) {
	if err := s.sessions.Destroy(r.Context()); err != nil {
		fail(w, err, "You may still be logged in. Please go back and log out again.")
		return
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// show writes the page. Without a user it has the login.
func (s *shop) show(w http.ResponseWriter, status int, message string, u *user) {
	w.Header().Set("Cache-Control", "no-store") // otherwise the browser may show it after the logout
	w.WriteHeader(status)
	err := page.Execute(w, map[string]any{"Message": message, "User": u, "Replica": s.name, "Saved": s.saved()})
	if err != nil {
		log.Print(err)
	}
}

// saved returns how many reads of users needed no query on this replica.
func (s *shop) saved() uint64 {
	c := s.users.Stats()
	return c.HitsOwned + c.HitsNear + c.HitsPeer + c.LoadsShared
}

func fail(w http.ResponseWriter, err error, message string) {
	log.Print(err)
	http.Error(w, message, http.StatusServiceUnavailable)
}
