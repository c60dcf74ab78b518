"""Searches, with filters and checks from a real node. The stores' own tests are in scripts/tests/databases."""

import asyncio
import json
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest

from remit_client import (
    NO_MAPPING,
    AsyncAuthorizer,
    Authorizer,
    Grant,
    RemitError,
    Search,
    SearchIndex,
    SearchResult,
    testing,
)
from remit_client.typed import ResourceType

DOC = ResourceType(
    "doc",
    path="/ws/{ws:int}/doc/{id:int}",
    parents=["/ws/{ws:int}/folder/{folder:int}"],
    permissions=["read"],
)
INDEX = SearchIndex("qdrant", fields={"id": "metadata.doc_id"})
OPEN, ALSO_OPEN, PRIVATE = 1, 2, 3


def doc(id, folder=OPEN, ws=1):
    return SimpleNamespace(id=id, folder=folder, ws=ws)


@dataclass
class Store:
    """An index whose filter has selected these hits, and the current rows. A hit is a row's key and a chunk."""

    hits: list
    rows: dict
    filters: list = field(default_factory=list)
    limits: list = field(default_factory=list)
    loads: list = field(default_factory=list)

    @classmethod
    def of(cls, rows, chunks=1):
        return cls([(row.id, chunk) for row in rows for chunk in range(chunks)], {row.id: row for row in rows})

    def find(self, where, limit):
        self.filters.append(where.json)
        self.limits.append(limit)
        return self.hits[:limit]

    def load(self, keys):
        self.loads.append(keys)
        return {key: self.rows[key] for key in keys if key in self.rows}

    def search(self, **functions):
        return Search(INDEX, **{"find": self.find, "key": lambda hit: hit[0], "load": self.load, **functions})


@pytest.fixture(scope="module")
def project(node):
    """Anna can read two folders and all of another workspace. Ben has 50 grants."""
    project = node.new_project()
    folders = [Grant("anna", f"/ws/1/folder/{folder}", roles="reader") for folder in (OPEN, ALSO_OPEN)]
    shared = [Grant("ben", f"/ws/1/doc/{id}", roles="reader") for id in range(10, 501, 10)]
    project.client.apply([*folders, Grant("anna", "/ws/2", roles="reader"), *shared])
    return project


@pytest.fixture
def anna(remit):
    return Authorizer(remit, NO_MAPPING, "anna", "/ws/1")


def ids(results):
    return [result.row.id for result in results]


@pytest.mark.parametrize("store", ["opensearch", "qdrant"])
def test_a_filter_has_the_fields_of_the_index(remit, store):
    large = 2**63 - 1
    remit.grant("cleo", f"/ws/1/doc/{large}", roles="reader")
    index = SearchIndex(store, fields=INDEX.fields)
    where = Authorizer(remit, NO_MAPPING, "cleo", "/ws/1").search_filter(DOC, "read", index)
    assert '"metadata.doc_id"' in where.json
    assert str(large) in json.dumps(where.query)
    assert where.token == remit.token
    assert DOC.search_filter(remit, "cleo", "read", index, below="/ws/1") == where
    assert DOC.search_filter(remit, "cleo", "read", index, below="/ws/2") != where


def test_a_filter_that_cannot_be_rendered_is_an_error(remit, anna):
    with pytest.raises(RemitError, match="FILTER_TOO_LARGE"):
        DOC.search_filter(remit, "ben", "read", INDEX, max_values=5)
    for index in (SearchIndex("solr"), SearchIndex("qdrant", fields={"typo": "id"})):
        with pytest.raises(RemitError, match="INVALID_SEARCH_INDEX"):
            anna.search_filter(DOC, "read", index)
    for index in ("qdrant", None, SearchIndex("qdrant", fields=["id"])):
        with pytest.raises(TypeError, match="invalid"):
            anna.search_filter(DOC, "read", index)


def test_a_current_index_takes_one_search_and_one_load(anna):
    store = Store.of([doc(id) for id in range(9)])
    results = anna.list_page(DOC, "read", store.search(), size=2)
    assert results == [SearchResult((0, 0), doc(0)), SearchResult((1, 0), doc(1))]
    assert (store.filters, store.loads) == ([anna.search_filter(DOC, "read", INDEX).json], [[0, 1]])
    assert ids(anna.list_page(DOC, "read", store.search(), size=10)) == list(range(9))
    assert store.limits == [2, 10]


def test_no_hits_take_no_load(anna):
    store = Store([], {})
    assert anna.list_page(DOC, "read", store.search(), size=2) == []
    assert (store.limits, store.loads) == ([2], [])


@pytest.mark.parametrize(
    ("current", "fixed"),
    [
        pytest.param(doc(1, folder=PRIVATE), None, id="moved to a private folder"),
        pytest.param(doc(1, ws=2), None, id="moved to another tenant that she can read"),
        pytest.param(doc(1, folder=ALSO_OPEN), {"folder": OPEN}, id="moved out of the fixed folder"),
        pytest.param(doc(1, ws=None), None, id="without a resource"),
        pytest.param(None, None, id="deleted"),
    ],
)
def test_a_stale_hit_is_replaced(anna, current, fixed):
    store = Store.of([doc(id) for id in range(9)])
    assert ids(anna.list_page(DOC, "read", store.search(), size=3, fixed=fixed)) == [0, 1, 2]
    del store.rows[1]
    if current:
        store.rows[1] = current
    assert ids(anna.list_page(DOC, "read", store.search(), size=3, fixed=fixed)) == [0, 2, 3]
    assert ids(anna.list_page(DOC, "read", store.search(), size=9, fixed=fixed)) == [0, *range(2, 9)]


def test_hits_without_a_key_or_a_row_are_hidden(anna):
    store = Store([(None, 0), (1, 0), (2, 0)], {1: None, 2: doc(2)})
    assert ids(anna.list_page(DOC, "read", store.search(), size=3)) == [2]
    assert store.loads == [[1, 2]]


def test_chunks_share_the_verdict_of_their_row(anna):
    store = Store.of([doc(1), doc(2, folder=PRIVATE), doc(3), doc(4)], chunks=3)
    results = anna.list_page(DOC, "read", store.search(), size=5)
    assert [result.hit for result in results] == [(1, 0), (1, 1), (1, 2), (3, 0), (3, 1)]
    assert store.loads == [[1, 2], [3, 4]]


def test_an_offset_counts_allowed_hits(anna):
    store = Store.of([doc(id, folder=PRIVATE if id % 2 else OPEN) for id in range(10)])
    pages = [ids(anna.list_page(DOC, "read", store.search(), size=2, offset=offset)) for offset in (0, 2, 4, 6)]
    assert pages == [[0, 2], [4, 6], [8], []]


def test_the_latest_order_of_an_approximate_search_counts(anna):
    store = Store.of([doc(0, folder=PRIVATE), *map(doc, range(1, 9))])
    lists = iter([[1, 0, 2], [3, 2, 0, 4, 1]])
    search = store.search(find=lambda *_: next(lists), key=lambda id: id)
    assert ids(anna.list_page(DOC, "read", search, size=3)) == [3, 2, 4]
    assert store.loads == [[1, 0, 2], [3, 4]]


def test_hits_beyond_the_limit_are_not_loaded(anna):
    store = Store.of([doc(id) for id in range(9)])
    assert ids(anna.list_page(DOC, "read", store.search(find=lambda *_: iter(store.hits)), size=2)) == [0, 1]
    assert store.loads == [[0, 1]]


def test_candidates_fill_a_page_if_the_filter_is_too_large(remit):
    store = Store.of([doc(id) for id in range(1, 600)])
    results = DOC.list_page(remit, "ben", "read", store.search(), size=3, below="/ws/1", max_values=20)
    assert ids(results) == [10, 20, 30]
    assert store.limits == [6, 6, 6, 6, 36]
    assert sum(map(len, store.loads)) == 36
    assert DOC.search_filter(remit, "ben", "read", INDEX, below="/ws/1").json not in store.filters


def test_a_larger_filter_replaces_sparse_candidates(remit):
    store = Store.of([doc(id) for id in range(1, 600)])
    exact = DOC.search_filter(remit, "ben", "read", INDEX, below="/ws/1")

    def find(where, limit):
        hits = store.find(where, limit)
        return store.hits[9::10][:limit] if where == exact else hits

    results = DOC.list_page(remit, "ben", "read", store.search(find=find), size=3, below="/ws/1", max_values=640)
    assert ids(results) == [10, 20, 30]
    assert store.limits == [6, 6, 3]


def test_a_search_with_a_limit_of_its_own_gets_a_larger_filter(remit):
    store = Store.of([doc(id) for id in range(1, 600)])
    exact = DOC.search_filter(remit, "ben", "read", INDEX, below="/ws/1")
    search = store.search(find=lambda where, _: (store.hits[9::10] if where == exact else store.hits)[:1])
    assert ids(DOC.list_page(remit, "ben", "read", search, size=1, below="/ws/1", max_values=2560)) == [10]


@pytest.mark.parametrize(("max_values", "advice"), [(None, "reindex"), (20, "fix a column")])
def test_a_page_fails_rather_than_end_early(remit, max_values, advice):
    store = Store([(id, 0) for id in range(10_001)], {10: doc(10)})
    with pytest.raises(RemitError, match=f"{advice}.*PAGE_INCOMPLETE"):
        DOC.list_page(remit, "ben", "read", store.search(), size=2, max_values=max_values)
    assert (store.limits[-1], max(map(len, store.loads)), sum(map(len, store.loads))) == (10_000, 1000, 10_000)
    del store.hits[9999:]
    assert ids(DOC.list_page(remit, "ben", "read", store.search(), size=2, max_values=max_values)) == [10]


def test_columns_of_reads_the_loaded_rows(remit):
    store = Store([(1, 0), (2, 0)], {1: (1, PRIVATE), 2: (2, OPEN)})
    results = remit.list_page("anna", "read", DOC.table, store.search(), size=2, columns_of=lambda r: vars(doc(*r)))
    assert results == [SearchResult((2, 0), (2, OPEN))]


def test_mistakes_are_named(anna):
    store = Store.of([doc(5)])
    for search, options, message in [
        (store.search(key=lambda _: "5", load=lambda _: store.rows), {}, "the key 5.*same type.*INVALID_ROW"),
        (store.search(load=lambda _: [doc(5)]), {}, "a list: expected a dict.*INVALID_ROW"),
        (store.search(load=lambda _: {5: object()}), {}, "is missing.*INVALID_ROW"),
        (store.search(), {"after": doc(5)}, "pass offset.*INCOMPLETE_REQUEST"),
        (store.search(), {"offset": -1}, "invalid offset.*INCOMPLETE_REQUEST"),
        (store.search(), {"offset": 10_000}, "at most 10000.*INCOMPLETE_REQUEST"),
        (lambda *_: [], {"offset": 1}, "offset needs a Search.*INCOMPLETE_REQUEST"),
    ]:
        with pytest.raises(RemitError, match=message):
            anna.list_page(DOC, "read", search, size=1, **options)


def test_asyncio_awaits_find_and_load(project, anna):
    store = Store.of([doc(1, folder=PRIVATE), doc(2), doc(3), doc(4)])

    async def find(where, limit):
        return store.find(where, limit)

    async def load(keys):
        return store.load(keys)

    async def main():
        async with project.async_client() as remit:
            access, search = AsyncAuthorizer(remit, NO_MAPPING, "anna", "/ws/1"), store.search(find=find, load=load)
            assert ids(await access.list_page(DOC, "read", search, size=2)) == [2, 3]
            assert ids(await DOC.alist_page(remit, "anna", "read", search, size=2, offset=1)) == [3, 4]
            typed = await DOC.asearch_filter(remit, "anna", "read", INDEX, below="/ws/1")
            assert typed == await access.search_filter(DOC, "read", INDEX) == anna.search_filter(DOC, "read", INDEX)

    asyncio.run(main())


def test_a_fake_searches():
    remit = testing.fake(Grant("anna", "/ws/1/doc/2", permissions="read"))
    assert ids(DOC.list_page(remit, "anna", "read", Store.of([doc(1), doc(2)]).search(), size=2)) == [2]
