import { Effect, Result } from "effect"
import { backoff } from "../../../core/plugin/index.ts"
import { MAX_ANSWER_BYTES, MEBIBYTE, type Settings } from "./config.ts"
import { Elements, tooMuch } from "./elements.ts"
import { nextUrl, type Page, ReadFailed, readPage } from "./page.ts"
import { valueAt } from "./path.ts"

const MAX_PAGES = 100

/** How often a page is retried on its own. Starting again from the first would never get past a rate limit. */
const RETRIES = 2
const RETRY_MS = 1000

/** What one poll has read. */
export interface Answer {
  /** The pages that were read, by URL. */
  readonly pages: Map<string, Page>
  /** The page that is the sample, if the config has no `items`. */
  sample: Page | null
  readonly elements: Elements
  /** Whether a `Link` header names a further page, and the config does not say whether to read it. */
  ignoresLink: boolean
  /** Why the answer is incomplete, or null. */
  failure: ReadFailed | null
}

const fail = (reason: string) => Effect.fail(new ReadFailed({ reason }))

const MAYBE_TOKEN = "if next names a page token, that is not a URL and cannot be followed"

/** Reads all pages. After a failure it returns what it has, because those elements may be gone by the next poll. */
export const readAnswer = Effect.fnUntraced(function* (
  settings: Settings,
  cache: ReadonlyMap<string, Page>,
  onRetry: (reason: string) => Effect.Effect<void>,
) {
  const { items, idPaths, next, next_link: followsLink, everyMs } = settings
  const answer: Answer = { pages: new Map(), sample: null, elements: new Elements(), ignoresLink: false, failure: null }
  let mayBeToken = false

  const read = Effect.fnUntraced(function* (url: URL) {
    const known = cache.get(url.href)
    // An ETag covers only the body, so a 304 may hide that the last page has got a successor.
    const cached = followsLink === true && known?.link === undefined ? undefined : known
    for (let retries = 0; ; retries++) {
      const page = yield* Effect.result(readPage(url, settings, cached))
      if (Result.isSuccess(page)) {
        answer.pages.set(url.href, page.success)
        return page.success
      }
      const { reason, waitMs } = page.failure
      if (waitMs === undefined || retries === RETRIES) return yield* page.failure
      yield* onRetry(reason)
      yield* Effect.sleep(Math.max(waitMs, backoff(RETRY_MS, everyMs, retries + 1)))
    }
  })

  const readAll = Effect.gen(function* () {
    if (items === undefined) return void (answer.sample = yield* read(settings.url))
    const check = followsLink === true ? "check next_link" : "check next"
    let total = 0
    for (let url: URL | null = settings.url; url !== null;) {
      if (answer.pages.has(url.href)) return yield* fail(`the link to the next page leads to an earlier page; ${check}`)
      if (answer.pages.size === MAX_PAGES) return yield* fail(tooMuch(`${MAX_PAGES} pages`))
      if (total > MAX_ANSWER_BYTES) return yield* fail(tooMuch(`${MAX_ANSWER_BYTES / MEBIBYTE} MiB`))
      const page: Page = yield* read(url)
      total += page.bytes
      const problem = answer.elements.add(page, answer.pages.size, items, idPaths)
      if (problem !== null) return yield* fail(problem)
      const link = followsLink === true ? page.link : next === undefined ? null : valueAt(page.json, next)
      mayBeToken = next !== undefined && typeof link === "string" && /^[^/?]+$/.test(link)
      const target = nextUrl(link, url)
      if (Result.isFailure(target)) return yield* fail(`${target.failure}; ${check}`)
      url = target.success
    }
  })

  const result = yield* Effect.result(readAll)
  if (Result.isFailure(result)) {
    const { reason, waitMs } = result.failure
    const isSuspect = mayBeToken && waitMs === undefined
    answer.failure = isSuspect ? new ReadFailed({ reason: `${reason}; ${MAYBE_TOKEN}` }) : result.failure
  } else {
    answer.ignoresLink = followsLink === undefined && [...answer.pages.values()].at(-1)!.link !== undefined
    if (answer.elements.error !== null) answer.failure = new ReadFailed({ reason: answer.elements.error })
  }
  return answer
})
