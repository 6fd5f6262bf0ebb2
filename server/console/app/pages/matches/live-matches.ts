import { follow } from "../../api/follow.ts"
import type { ResultOf, VariablesOf } from "../../api/graphql.ts"
import { type ApiError, request } from "../../api/request.ts"
import { Store } from "../../api/store.ts"
import { MatchBuffer, type Run } from "./match-buffer.ts"
import { MATCH_BACKLOG, MATCH_FEED, MATCH_PAGE } from "./operations.ts"

export type Filter = Omit<VariablesOf<typeof MATCH_FEED>, "after">

export interface Size {
  /** How many matches are read at once. */
  readonly page: number
  /** How many matches are kept as new ones arrive. */
  readonly limit: number
}

export interface View {
  /** The matches on the screen; undefined until the first page is read. */
  readonly shown?: Run
  readonly waiting: number
  readonly isUncounted: boolean
  /** Matches arrive too fast to follow, so the newest page is read every `POLL_MS`. */
  readonly isSampling: boolean
  /** The feed has dropped matches before they were read. */
  readonly hasMissed: boolean
  readonly error: ApiError | null
}

export const POLL_MS = 5_000
const PAINT_MS = 250
const TIMEOUT_MS = 20_000

/**
 * The highest rate at which matches are followed one by one. The server renders a message for each, and nobody reads
 * more than this.
 */
const READABLE = { perSecond: 20, burst: 300 }

/** After so many pages that join each other, every match is followed again. It outlasts the pause between two blocks. */
const CALM_PAGES = 3

const LOST_POSITION = new Set(["STALE_POSITION", "INVALID_POSITION"])

/** Reads the newest matches and follows the feed from there, outside React. `view` changes a few times a second. */
export class LiveMatches {
  readonly view = new Store<View>({ waiting: 0, isUncounted: false, isSampling: false, hasMissed: false, error: null })
  readonly #filter: Filter
  readonly #size: Size
  readonly #buffer: MatchBuffer
  #state: Pick<View, "isSampling" | "hasMissed" | "error"> = { isSampling: false, hasMissed: false, error: null }
  #isLoaded = false
  /** Where the feed continues; null if a page must be read first. */
  #position: string | null = null
  /** The position at which the backlog was last read. */
  #checkedPosition: string | null = null
  #calmPages = 0
  #allowance = READABLE.burst
  /** Set while older matches are read: what the feed says meanwhile about retractions. */
  #retracted: Map<string, boolean> | null = null
  /** Ends the subscription, request or timer that is running. */
  #stop = () => {}

  constructor(filter: Filter, size: Size) {
    this.#filter = filter
    this.#size = size
    this.#buffer = new MatchBuffer(size.limit)
  }

  /** Runs while the tab is visible. While `isHeld`, new matches wait. Returns the function that ends it. */
  start(isHeld: () => boolean): () => void {
    const timer = setInterval(() => {
      this.#allowance = Math.min(READABLE.burst, this.#allowance + (READABLE.perSecond * PAINT_MS) / 1_000)
      if (this.#buffer.isBehind && this.#retracted === null && !isHeld()) this.#buffer.show()
      this.#paint()
    }, PAINT_MS)
    const backlogTimer = setInterval(() => void this.#checkBacklog(), POLL_MS)
    document.addEventListener("visibilitychange", this.resume)
    this.resume()
    return () => {
      clearInterval(timer)
      clearInterval(backlogTimer)
      this.#position = null
      document.removeEventListener("visibilitychange", this.resume)
      this.#stop()
    }
  }

  readonly resume = (): void => {
    this.#stop()
    if (document.hidden) return
    if (this.#position === null) return void this.#readNewest()
    this.#stop = follow(MATCH_FEED, () => ({ ...this.#filter, after: this.#position }), {
      onData: ({ feed }) => this.#take(feed),
      onError: (error) => {
        const isLost = LOST_POSITION.has(error.code)
        const isFirstLoss = isLost && !this.#state.hasMissed
        this.#position = null
        this.#state = { ...this.#state, ...(isLost ? { hasMissed: true } : { error }) }
        if (isFirstLoss) this.resume()
        else this.#resumeLater()
      },
    })
  }

  /** Shows the waiting matches now. */
  show(): void {
    if (this.#retracted === null) this.#buffer.show()
    this.#paint()
  }

  dismissMissed(): void {
    this.#state = { ...this.#state, hasMissed: false }
    this.#paint()
  }

  async readOlder(): Promise<void> {
    const retracted = (this.#retracted = new Map())
    try {
      this.#buffer.addOlder(await this.#read(this.#buffer.shown.rows.at(-1)?.cursor), retracted)
      this.#paint()
    } finally {
      this.#retracted = null
    }
  }

  #take(item: ResultOf<typeof MATCH_FEED>["feed"]): void {
    this.#position = item.position
    if ("match" in item) {
      this.#buffer.add({ cursor: item.position, node: item.match })
      this.#retracted?.set(item.match.id, false)
    } else if ("matchId" in item) {
      this.#buffer.retract(item.matchId)
      this.#retracted?.set(item.matchId, true)
    }
    if (--this.#allowance < 0) this.#startSampling()
  }

  /** Samples if the feed has fallen behind. A busy server sends matches more slowly than `READABLE`, however many wait. */
  async #checkBacklog(): Promise<void> {
    const after = this.#position
    if (after === null || after === this.#checkedPosition) return
    this.#checkedPosition = after
    const variables = { ...this.#filter, first: READABLE.burst, after }
    // The feed itself reports a server that does not answer.
    const backlog = await request(MATCH_BACKLOG, variables, AbortSignal.timeout(TIMEOUT_MS)).catch(() => null)
    if (backlog?.matches.pageInfo.hasNextPage && this.#position !== null) this.#startSampling()
  }

  #startSampling(): void {
    this.#state = { ...this.#state, isSampling: true }
    this.#position = null
    this.#calmPages = 0
    this.resume()
  }

  async #read(before: string | undefined, ...signals: ReadonlyArray<AbortSignal>) {
    const { matches } = await request(
      MATCH_PAGE,
      { ...this.#filter, last: this.#size.page, before },
      AbortSignal.any([...signals, AbortSignal.timeout(TIMEOUT_MS)]),
    )
    return {
      rows: matches.edges.toReversed(),
      hasOlder: matches.pageInfo.hasPreviousPage,
      end: matches.pageInfo.endCursor,
    }
  }

  async #readNewest(): Promise<void> {
    const controller = new AbortController()
    this.#stop = () => controller.abort()
    try {
      const page = await this.#read(undefined, controller.signal)
      if (controller.signal.aborted) return
      this.#calmPages = this.#buffer.restart(page) ? this.#calmPages + 1 : 0
      if (!this.#isLoaded) {
        this.#isLoaded = true
        this.show()
      }
      const isSampling = this.#state.isSampling && this.#calmPages < CALM_PAGES
      this.#state = { ...this.#state, isSampling, error: null }
      this.#position = isSampling ? null : (page.end ?? "0")
      this.#checkedPosition = this.#position
      if (isSampling) this.#resumeLater()
      else this.resume()
    } catch (error) {
      if (controller.signal.aborted) return
      this.#state = { ...this.#state, error: error as ApiError }
      this.#resumeLater()
    }
  }

  #resumeLater(): void {
    const timer = setTimeout(this.resume, POLL_MS)
    this.#stop = () => clearTimeout(timer)
  }

  #paint(): void {
    const { shown, waiting, isUncounted } = this.#buffer
    const next: View = { ...this.#state, shown: this.#isLoaded ? shown : undefined, waiting, isUncounted }
    const last = this.view.get()
    if (Object.entries(next).some(([key, value]) => last[key as keyof View] !== value)) this.view.set(next)
  }
}
