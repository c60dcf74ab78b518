package io.remit.client.internal;

import io.remit.client.Row;
import java.util.List;
import java.util.Map;

/** Stands for a row whose columns must be loaded before it is checked. A request loads equal references only once. */
public interface RowReference extends Row {
  /** Returns its loader, which gets all of a call's references at once. */
  Loader loader();

  /** Loads the states of rows. */
  @FunctionalInterface
  interface Loader {
    /** Returns an entry for each reference, in order. */
    List<States> load(List<RowReference> references);
  }

  /**
   * The states of one row, in all of which a check must pass.
   *
   * @param columns each state's values by column, without NULLs. The stored state is first, and a row that does not exist has none
   */
  record States(List<Map<String, Object>> columns) {
    /** Those of a row that does not exist. */
    public static final States NONE = new States(List.of());
  }
}
