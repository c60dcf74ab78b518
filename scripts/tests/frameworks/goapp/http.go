package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"net/http"
	"os"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remithttp"
	"github.com/remit-io/remit/scripts/tests/frameworks/goapp/types"
)

// An httpServer uses net/http and database/sql.
type httpServer struct {
	db            *sql.DB
	authorization *remithttp.Authorization
	byHand        byHand
}

func httpApplication(client *remit.Client) (http.Handler, error) {
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(poolSize)
	db.SetMaxIdleConns(poolSize)
	z := &remithttp.Authorization{
		Client:   client,
		Database: unlessNoMapping(remit.SQL(db)),
		Subject:  func(r *http.Request) (remit.Subject, error) { return subjectOf(r.Header.Get("X-User")), nil },
		Tenant:   "/ws/{ws}",
	}
	hand, err := newByHand(func(ctx context.Context, query string, args ...any) scanner {
		return db.QueryRowContext(ctx, query, args...)
	})
	if err != nil {
		return nil, err
	}
	s := httpServer{db: db, authorization: z, byHand: hand}
	const resource = "/ws/{ws}/page/{id}"
	empty := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

	mux := http.NewServeMux()
	mux.Handle("GET /ws/{ws}/guarded/{id}", z.Require("page.read", resource)(z.Handle(s.show)))
	mux.Handle("GET /ws/{ws}/hidden/{id}", z.Require("page.read", resource, remithttp.HideDenials())(empty))
	mux.Handle("GET /ws/{ws}/public/{id}", z.Require("page.read", resource, remithttp.AllowAnonymous())(empty))
	mux.Handle("GET /ws/{ws}/pages/{id}", z.Handle(s.showInTransaction))
	mux.Handle("GET /ws/{ws}/pages", z.Handle(s.list))
	mux.Handle("GET /jobs/{user}/{ws}/{id}", z.Handle(s.job, remithttp.AllowAnonymous()))
	mux.Handle("GET /ws/{ws}/checked/{id}", z.Handle(s.show))
	mux.HandleFunc("GET /ws/{ws}/by-hand/{id}", s.showByHand)
	mux.HandleFunc("GET /ws/{ws}/by-hand", s.listByHand)
	mux.HandleFunc("GET /health", s.health)
	return mux, nil
}

func (s httpServer) load(r *http.Request) (p page, err error) {
	err = s.db.QueryRowContext(r.Context(), pageQuery, r.PathValue("ws"), r.PathValue("id")).Scan(&p.workspaceID, &p.id)
	return p, err
}

func (s httpServer) show(_ http.ResponseWriter, r *http.Request, a *remit.Authorizer) error {
	p, err := s.load(r)
	if err != nil {
		return err
	}
	return pages.For(a).Require(r.Context(), types.PageRead, p)
}

func (s httpServer) showInTransaction(_ http.ResponseWriter, r *http.Request, a *remit.Authorizer) error {
	tx, err := s.db.BeginTx(r.Context(), nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	var p page
	if err := tx.QueryRowContext(r.Context(), pageQuery, r.PathValue("ws"), r.PathValue("id")).Scan(&p.workspaceID, &p.id); err != nil {
		return err
	}
	time.Sleep(transactionTime)
	if err := pages.For(a).Require(r.Context(), types.PageRead, p); err != nil {
		return err
	}
	return tx.Commit()
}

func (s httpServer) list(w http.ResponseWriter, r *http.Request, a *remit.Authorizer) error {
	filter, err := pages.For(a).ListFilter(r.Context(), types.PageRead)
	if err != nil {
		return err
	}
	where, args, err := filter.Postgres("$1")
	if err != nil {
		return err
	}
	var ids []byte
	if err := s.db.QueryRowContext(r.Context(), "SELECT coalesce(json_agg(id ORDER BY id), '[]') FROM pages WHERE "+where, args...).Scan(&ids); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(json.RawMessage(ids))
}

func (s httpServer) job(w http.ResponseWriter, r *http.Request, _ *remit.Authorizer) error {
	p, err := s.load(r)
	if err != nil {
		return err
	}
	a := s.authorization.Job(subjectOf(r.PathValue("user")), remit.Resource("ws", r.PathValue("ws")))
	isAllowed, err := pages.For(a).Check(r.Context(), types.PageRead, p)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(isAllowed)
}

func (s httpServer) showByHand(w http.ResponseWriter, r *http.Request) {
	p, err := s.load(r)
	if err == nil {
		err = s.byHand.require(r.Context(), r.Header.Get("X-User"), p)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func (s httpServer) listByHand(w http.ResponseWriter, r *http.Request) {
	ids, err := s.byHand.list(r.Context(), r.Header.Get("X-User"), r.PathValue("ws"))
	if err == nil {
		err = json.NewEncoder(w).Encode(json.RawMessage(ids))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func (s httpServer) health(w http.ResponseWriter, r *http.Request) {
	if _, err := s.db.ExecContext(r.Context(), "SELECT 1"); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}
