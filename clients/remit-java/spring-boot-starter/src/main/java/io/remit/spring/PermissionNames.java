package io.remit.spring;

import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.remit.client.Remit;
import io.remit.client.RemitException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import permio.permissions.v1.Permissions.GetPermissionRequest;
import permio.permissions.v1.PermissionsServiceGrpc;

/** Reports the misspelt permissions of {@code hasPermission} at startup. */
final class PermissionNames {
  private static final Logger LOG = System.getLogger(PermissionNames.class.getName());
  private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(2);

  private final Bindings bindings;
  private final Remit remit;

  PermissionNames(Bindings bindings, Remit remit) {
    this.bindings = bindings;
    this.remit = remit;
  }

  /**
   * Fails for a check that a binding can never allow, unless the application's previous evaluator may know it. Other mistakes are logged,
   * because the policy may be deployed after the application.
   */
  void verify(List<PermissionUse> uses, boolean hasPreviousEvaluator) {
    var mistakes = new ArrayList<String>();
    var unbound = new TreeMap<String, PermissionUse>();
    for (PermissionUse use : uses) {
      List<RowBinding<?, ?>> candidates = candidates(use);
      if (!candidates.isEmpty()) {
        if (candidates.stream().noneMatch(binding -> binding.has(use.permission()))) {
          var known = candidates.stream().flatMap(binding -> binding.type().permissions().stream()).distinct().toList();
          mistakes.add(use.where() + " has the unknown permission " + use.permission() + ": expected one of " + known);
        }
      } else if (use.typeName() != null && !hasPreviousEvaluator) {
        LOG.log(Level.WARNING, "{0} checks an ID of {1}, which has no EntityBinding bean", use.where(), use.typeName());
      } else if (!hasPreviousEvaluator) {
        unbound.putIfAbsent(use.permission(), use);
      }
    }
    if (!mistakes.isEmpty() && !hasPreviousEvaluator) {
      throw new RemitException(Code.INVALID_ARGUMENT, "INVALID_NAME", String.join("; ", mistakes));
    }
    mistakes.forEach(mistake -> LOG.log(Level.WARNING, "{0}", mistake));
    lookUp(List.copyOf(unbound.values()));
  }

  private List<RowBinding<?, ?>> candidates(PermissionUse use) {
    if (use.typeName() != null) {
      return bindings.named(use.typeName());
    }
    Class<?> target = use.targetClass();
    if (bindings.matching(binding -> binding.rowClass().isAssignableFrom(target)).isEmpty()) {
      return List.of();
    }
    return bindings.matching(binding -> binding.rowClass().isAssignableFrom(target) || target.isAssignableFrom(binding.rowClass()));
  }

  private void lookUp(List<PermissionUse> uses) {
    for (PermissionUse use : uses) {
      try {
        var stub = PermissionsServiceGrpc.newBlockingStub(remit.withTimeout(LOOKUP_TIMEOUT).channel());
        stub.getPermission(GetPermissionRequest.newBuilder().setName(use.permission()).build());
      } catch (StatusRuntimeException e) {
        RemitException failure = RemitException.from(e);
        if (!failure.reason().equals("PERMISSION_NOT_FOUND") && failure.code() != Code.INVALID_ARGUMENT) {
          LOG.log(Level.INFO, "cannot verify the permissions of hasPermission: {0}", failure.getMessage());
          return;
        }
        LOG.log(Level.WARNING, "{0} has the unknown permission {1}: correct it, or add it to the policy", use.where(), use.permission());
      } catch (RuntimeException e) { // as from a mock of the client
        LOG.log(Level.INFO, "cannot verify the permissions of hasPermission: {0}", e.toString());
        return;
      }
    }
  }
}
