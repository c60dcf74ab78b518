// Package proxies tests the configurations in docs/guides/reverse-proxy.md with real nginx, Caddy and Traefik, in front of a sample
// application and a real node. Run it with make test-proxies.
package proxies
