package main

import (
	"context"
	"log"
	"net"
	"net/http"
	"net/http/httptest"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

// useGRPC serves each route as a gRPC method. Users reach it through a gateway that has no metrics.
func useGRPC(registry *prometheus.Registry, version string) handleFunc {
	stats := grpc.StatsHandler(otelgrpc.NewServerHandler(otelgrpc.WithMeterProvider(newMeters(registry, version))))
	return func(route string, h http.HandlerFunc) {
		service, method := "shop.Shop", route[1:]
		if route == "/healthz" {
			service, method = "grpc.health.v1.Health", "Check"
		}
		server := grpc.NewServer(stats)
		server.RegisterService(&grpc.ServiceDesc{ServiceName: service, Methods: []grpc.MethodDesc{{MethodName: method, Handler: toMethod(h)}}}, nil)
		client := serveGRPC(server)
		http.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
			if client.Invoke(r.Context(), "/"+service+"/"+method, &emptypb.Empty{}, &emptypb.Empty{}) != nil {
				w.WriteHeader(http.StatusBadGateway)
			}
		})
	}
}

func toMethod(h http.HandlerFunc) grpc.MethodHandler {
	return func(any, context.Context, func(any) error, grpc.UnaryServerInterceptor) (any, error) {
		response := httptest.NewRecorder()
		if h(response, nil); response.Code != http.StatusOK {
			return nil, status.Error(codes.Internal, "failed")
		}
		return &emptypb.Empty{}, nil
	}
}

func serveGRPC(server *grpc.Server) *grpc.ClientConn {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(server.Serve(listener)) }()
	client, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	return client
}
