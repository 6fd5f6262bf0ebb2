import { Effect, Result } from "effect"
import type { Settings } from "./config.ts"
import { valueAt } from "./json.ts"
import { type Page, ReadFailed, readPage } from "./page.ts"

const MAX_PAGES = 100
const MAX_ELEMENTS = 10_000
const MAX_MEBIBYTES = 32

/** A page is retried on its own. Starting again from the first would never get past a rate limit. */
const RETRIES = 2
const RETRY_MS = 1000

/** What one poll has read. */
export interface Answer {
  /** By URL. */
  readonly pages: Map<string, Page>
  /** By id, or a sample under null. Of an element that moved to a later page meanwhile, this holds the newer copy. */
  readonly elements: Map<string | null, unknown>
  /** Why it is incomplete, or null. */
  failure: ReadFailed | null
}

const fail = (reason: string) => Effect.fail(new ReadFailed({ reason }))

const tooMuch = (what: string) =>
  fail(`the answer has more than ${what}, and the rest is not read; narrow the query in url`)

const idOf = (element: unknown, path: string): string | null => {
  const id = valueAt(element, path)
  return id !== "" && ["string", "number", "bigint"].includes(typeof id) ? String(id) : null
}

const nextUrl = (link: unknown, current: URL): Effect.Effect<URL | null, ReadFailed> => {
  if (link === undefined || link === null || link === "" || link === false) return Effect.succeed(null)
  const url = typeof link === "string" && /[/?]/.test(link) ? URL.parse(link, current.href) : null
  if (url === null) return fail("the link to the next page is not a URL; check next")
  // The headers hold credentials for this origin only.
  if (url.origin !== current.origin) return fail(`the next page is not at ${current.origin}, so it is not read`)
  return Effect.succeed(Object.assign(url, { username: current.username, password: current.password }))
}

/** Reads all pages. After a failure it returns what it has, because those elements may be gone by the next poll. */
export const readAnswer = Effect.fnUntraced(function* (
  settings: Settings,
  cache: ReadonlyMap<string, Page>,
  onRetry: (reason: string) => Effect.Effect<void>,
) {
  const { items, id: idPath, next, headers, everyMs } = settings
  const answer: Answer = { pages: new Map(), elements: new Map(), failure: null }

  const read = Effect.fnUntraced(function* (url: URL) {
    for (let retries = 0; ; retries++) {
      const page = yield* Effect.result(readPage(url, headers, cache.get(url.href)))
      if (Result.isSuccess(page)) {
        answer.pages.set(url.href, page.success)
        return page.success
      }
      const { reason, waitMs } = page.failure
      if (waitMs === undefined || retries === RETRIES) return yield* page.failure
      yield* onRetry(reason)
      yield* Effect.sleep(Math.max(waitMs, Math.min(everyMs, RETRY_MS * 2 ** retries)))
    }
  })

  const readAll = Effect.gen(function* () {
    if (items === undefined || idPath === undefined)
      return void answer.elements.set(null, (yield* read(settings.url)).json)
    let total = 0
    for (let url: URL | null = settings.url; url !== null;) {
      if (answer.pages.has(url.href))
        return yield* fail("the link to the next page leads to an earlier page; check next")
      if (answer.pages.size === MAX_PAGES) return yield* tooMuch(`${MAX_PAGES} pages`)
      if (total > MAX_MEBIBYTES * 2 ** 20) return yield* tooMuch(`${MAX_MEBIBYTES} MiB`)
      const { json, bytes }: Page = yield* read(url)
      total += bytes
      const list = valueAt(json, items)
      if (!Array.isArray(list)) return yield* fail(`the answer has no list at "${items}"; check items`)
      for (const element of list) {
        const id = idOf(element, idPath)
        if (id === null)
          answer.failure ??= new ReadFailed({
            reason: `elements without a string or number at "${idPath}" are skipped; check id`,
          })
        else if (answer.elements.size < MAX_ELEMENTS || answer.elements.has(id)) answer.elements.set(id, element)
        else return yield* tooMuch(`${MAX_ELEMENTS} elements`)
      }
      url = next === undefined ? null : yield* nextUrl(valueAt(json, next), url)
    }
  })

  return yield* Effect.match(readAll, {
    onSuccess: () => answer,
    onFailure: (failure): Answer => ({ ...answer, failure }),
  })
})
