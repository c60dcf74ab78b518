package io.remit.tests;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Metadata;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import io.remit.client.Changes;
import io.remit.client.Check;
import io.remit.client.Subject;
import io.remit.client.Transaction;
import io.remit.junit.RemitNode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.Stream;
import permio.permissions.v1.Permissions.CheckPermissionRequest;
import permio.permissions.v1.PermissionsServiceGrpc;

/** Compares a check with the same call through a bare stub, in alternating rounds. It fails above the allowed ratio. */
public final class Benchmark {
  private static final double MAX_RATIO = 1.2;
  private static final int WARM_UP_ROUNDS = 100;
  private static final int ROUNDS = 101;

  private Benchmark() {}

  public static void main(String[] arguments) {
    try (RemitNode node = RemitNode.start("", "")) {
      node.cli("permission", "create", "read");
      List<String> ids = Stream.generate(() -> UUID.randomUUID().toString()).limit(300).toList();
      Transaction grants = node.client().transaction();
      ids.forEach(id -> grants.add(Changes.grantPermission("user:" + id, "read", "/ws/" + id)));
      grants.commit(); // so the client also sends a token, which the stub does not

      Map<String, String> environment = node.command().environment();
      var headers = new Metadata();
      headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + environment.get("REMIT_KEY"));
      var stub = PermissionsServiceGrpc.newBlockingStub(NettyChannelBuilder.forTarget(environment.get("REMIT_ADDR")).usePlaintext()
          .intercept(MetadataUtils.newAttachHeadersInterceptor(headers)).build());
      List<Function<String, Boolean>> calls = List.of(
          id -> stub.check(CheckPermissionRequest.newBuilder().setProjectName("production").setPrincipalId("user:" + id)
              .addPermissions("read").addResourceUris("/ws/" + id + "/doc/" + id).build()).getPassed(),
          id -> node.client().check(Subject.of("user:" + id), Check.of("read", "/ws/" + id + "/doc/" + id)));

      var rounds = new ArrayList<double[]>();
      for (int round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
        double[] micros = new double[2];
        for (int side : List.of(round % 2, 1 - round % 2)) {
          long began = System.nanoTime();
          assertThat(ids.stream().allMatch(calls.get(side)::apply)).isTrue();
          micros[side] = (System.nanoTime() - began) / 1e3 / ids.size();
        }
        rounds.add(micros);
      }
      var sorted = rounds.stream().skip(WARM_UP_ROUNDS).sorted(Comparator.comparing(micros -> micros[1] / micros[0])).toList();
      List<Double> ratios = sorted.stream().map(micros -> micros[1] / micros[0]).toList();
      System.out.printf("a check takes %.2f times as long as the bare stub (%.0f and %.0f us; quartiles %.2f and %.2f)%n",
          ratios.get(ROUNDS / 2), sorted.get(ROUNDS / 2)[1], sorted.get(ROUNDS / 2)[0], ratios.get(ROUNDS / 4), ratios.get(3 * ROUNDS / 4));
      assertThat(ratios.get(ROUNDS / 2)).isLessThanOrEqualTo(MAX_RATIO);
    }
  }
}
