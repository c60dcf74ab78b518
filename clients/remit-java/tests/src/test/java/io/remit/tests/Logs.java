package io.remit.tests;

import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;

final class Logs {
  private Logs() {}

  /** Returns what a {@code System.Logger} gets during an action. */
  static String of(String name, Runnable action) {
    var text = new StringBuilder();
    Logger logger = Logger.getLogger(name); // the default backend of System.Logger
    logger.setFilter(entry -> {
      text.append(new SimpleFormatter().formatMessage(entry)).append('\n');
      return true;
    });
    try {
      action.run();
    } finally {
      logger.setFilter(null);
    }
    return text.toString();
  }
}
