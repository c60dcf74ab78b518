package io.remit.client;

import access.v1.AccessServiceOuterClass.GetListFilterResponse;

/**
 * Selects the documents of a search index that checks would allow, given their indexed fields.
 *
 * @param json a query for OpenSearch, or a filter for Qdrant. Its integers have up to 64 bits, so never parse them as doubles
 * @param token the revision token of the data from which it was computed
 */
public record SearchFilter(String json, String token) {
  /** Returns the candidates in place of a filter that is too large. They include rows that are not allowed. */
  static SearchFilter of(GetListFilterResponse response) {
    return new SearchFilter(response.getTooLarge() ? response.getSearchCandidates() : response.getSearchFilter(), response.getToken());
  }
}
