package io.remit.frameworks;

import access.v1.AccessServiceGrpc;
import access.v1.AccessServiceOuterClass.Expression;
import access.v1.AccessServiceOuterClass.GetListFilterRequest;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import jakarta.persistence.EntityManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.util.stream.Stream;
import org.hibernate.Session;
import org.springframework.stereotype.Component;
import permio.permissions.v1.Permissions.CheckPermissionRequest;
import permio.permissions.v1.PermissionsServiceGrpc;

/** The benchmark's baseline: one freshness query, and one call through a generated stub, without timeouts or retries. */
@Component
class ByHand {
  /** As docs/reference/mapping.md has it. */
  private static final String FRESHNESS = """
      SELECT token, coalesce(horizon::jsonb ->> 'mapping', '.')
      FROM remit_sync.freshness(?, ?) WHERE revoking IS FALSE AND token IS NOT NULL""";
  private static final Metadata.Key<String> AUTHORIZATION = Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> MAPPING = Metadata.Key.of("remit-fresh-mapping", Metadata.ASCII_STRING_MARSHALLER);

  private record Fresh(Channel channel, String token) {}

  private final Channel channel = NettyChannelBuilder.forTarget(System.getenv("REMIT_ADDR")).usePlaintext().build();
  private final String key = "Bearer " + System.getenv("REMIT_KEY");
  private final String project = System.getenv("REMIT_PROJECT");
  private final EntityManager entities;

  ByHand(EntityManager entities) {
    this.entities = entities;
  }

  void require(String user, int workspace, int id) {
    Fresh fresh = fresh(user, workspace);
    var request = CheckPermissionRequest.newBuilder().setProjectName(project).setPrincipalId("user:" + user).setToken(fresh.token)
        .addPermissions("page.read").addResourceUris("/ws/" + workspace + "/page/" + id);
    if (!PermissionsServiceGrpc.newBlockingStub(fresh.channel).check(request.build()).getPassed()) {
      throw new IllegalStateException("access denied");
    }
  }

  /** Knows only the filter of a member of the workspace. */
  int readableWorkspace(String user, int workspace) {
    Fresh fresh = fresh(user, workspace);
    var request = GetListFilterRequest.newBuilder().setProjectName(project).setPrincipalId("user:" + user).setToken(fresh.token)
        .setPermission("page.read").setResourceTemplate("/ws/{workspace_id:int}/page/{id:int}").setBelow("/ws/" + workspace);
    Expression filter = AccessServiceGrpc.newBlockingStub(fresh.channel).getListFilter(request.build()).getFilter();
    Stream<Expression> nodes = Stream.concat(Stream.of(filter), filter.getOperandsList().stream());
    return Integer.parseInt(nodes.filter(node -> node.getValuesCount() == 1).findFirst().orElseThrow().getValues(0));
  }

  private Fresh fresh(String user, int workspace) {
    return entities.unwrap(Session.class).doReturningWork(connection -> {
      try (PreparedStatement statement = connection.prepareStatement(FRESHNESS)) {
        statement.setString(1, "/ws/" + workspace);
        statement.setString(2, "user:" + user);
        try (ResultSet row = statement.executeQuery()) {
          row.next();
          var headers = new Metadata();
          headers.put(AUTHORIZATION, key);
          headers.put(MAPPING, row.getString(2));
          return new Fresh(ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers)), row.getString(1));
        }
      }
    });
  }
}
