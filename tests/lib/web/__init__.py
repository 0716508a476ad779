"""Clients of http-port: plain requests, a browser and Prometheus."""
