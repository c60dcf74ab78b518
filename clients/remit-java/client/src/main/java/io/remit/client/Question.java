package io.remit.client;

import access.v1.AccessServiceOuterClass;

/** A check with its subject, for {@link Remit#checkMany(List)}. */
public record Question(Subject subject, Check check) {
  AccessServiceOuterClass.Question message(int index) {
    try {
      var message = check.resource().addTo(subject.addTo(AccessServiceOuterClass.Question.newBuilder()));
      if (check.expected != null) {
        message.setExpected(check.expected);
      }
      return message.setPermission(check.permission).putAllValues(check.resource().values()).build();
    } catch (RemitException e) {
      throw e.with("question", index);
    }
  }
}
