package io.remit.client;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** Ends a call whose interceptor throws in {@code onClose}. gRPC only logs that, and the caller would wait beyond any deadline. */
record ClosingInterceptor(ClientInterceptor interceptor) implements ClientInterceptor {
  @Override
  public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
    var thrown = new CompletableFuture<Throwable>();
    Channel catching = ClientInterceptors.intercept(next, new Catcher(thrown::complete));
    return new SimpleForwardingClientCall<>(interceptor.interceptCall(method, options, catching)) {
      @Override
      public void start(Listener<A> listener, Metadata headers) {
        var once = new ClosesOnce<>(listener);
        var unused = thrown.thenAccept(cause -> once.onClose(Status.INTERNAL.withCause(cause), new Metadata()));
        super.start(once, headers);
      }
    };
  }

  /** Sits between the interceptor and the connection, from where its listener is called. */
  private record Catcher(Consumer<Throwable> handler) implements ClientInterceptor {
    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void start(Listener<A> listener, Metadata headers) {
          super.start(new SimpleForwardingClientCallListener<>(listener) {
            @Override
            public void onClose(Status status, Metadata trailers) {
              try {
                super.onClose(status, trailers);
              } catch (RuntimeException | Error e) {
                handler.accept(e);
                throw e; // for gRPC to log, in case the call has already ended
              }
            }
          }, headers);
        }
      };
    }
  }

  private static final class ClosesOnce<A> extends SimpleForwardingClientCallListener<A> {
    private final AtomicBoolean isClosed = new AtomicBoolean();

    ClosesOnce(ClientCall.Listener<A> listener) {
      super(listener);
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      if (isClosed.compareAndSet(false, true)) {
        super.onClose(status, trailers);
      }
    }
  }
}
