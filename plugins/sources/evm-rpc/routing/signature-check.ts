import type { ListView } from "../../../../core/plugin/lists.ts"
import type { Decoding } from "../../../../core/plugin/source.ts"
import type { WatchedCalls } from "../selectors/call.ts"
import type { WatchedEvents } from "../selectors/event.ts"
import type { WatchedEvent } from "../selectors/log-event.ts"
import { compileFit } from "../wire/fit.ts"
import type { Log } from "../wire/logs.ts"
import type { Factories } from "./factories.ts"
import { decodes, fittingSignatures } from "./fitting-signatures.ts"
import { listOfField } from "./lists.ts"
import { Bucket, type ListedEvent, type LogShape, type Route } from "./log-bucket.ts"
import { makeShapes } from "./log-matcher.ts"

type Wanted = Omit<ListedEvent, "shape"> & { readonly list?: ListView | null }

/** A bucket that begins after the last topic selects by address alone. */
const AFTER_ALL_TOPICS = 4

const TOKEN_EVENTS = new Set(["Transfer(address,address,uint256)", "Approval(address,address,uint256)"])

/** ERC-20 and ERC-721 share first topics, so a correct monitor of all contracts of one standard also sees the other. */
const isTokenStandard = ({ addresses, list, event: { signature, parameters } }: Wanted): boolean =>
  addresses === null &&
  list == null &&
  TOKEN_EVENTS.has(signature) &&
  parameters.every(({ indexed, name }, i) => (i < 2 ? indexed : !indexed || /id$/i.test(name)))

const describe = (event: WatchedEvent, log: Log, fitting: ReadonlyArray<string>): string =>
  `logs of ${event.signature} arrive, but none decodes as the selector describes it: the log of ${log.address} in block ${log.block} ` +
  `has ${log.topics.length - 1} indexed arguments and ${(log.data.length - 2) / 2} bytes of data. ` +
  (fitting.length === 0
    ? "No placement of 'indexed' fits it; check the address and the contract's ABI"
    : `Put 'indexed' where the contract has it. Signatures that would fit: ${fitting.join(" or ")}`)

/** The interests in one first topic. */
class TopicCheck {
  /** Interests of which no log has decoded yet. */
  readonly unproven: Set<string>
  /** Addresses of the present batch that have no unproven interest: their other logs cost one lookup. */
  readonly provenAddresses = new Set<string>()
  /** The lists of addresses, by interest. */
  readonly #lists: ReadonlyMap<string, Wanted["list"]>
  readonly #bucket: Bucket
  readonly #events: ReadonlyMap<LogShape, WatchedEvent>
  readonly #proven = new WeakSet<Route<LogShape>>()
  readonly #reported = new Set<string>()

  constructor(wanted: ReadonlyArray<Wanted>) {
    const shapeOf = makeShapes()
    const listed = wanted.map((one) => ({ ...one, shape: shapeOf(one.event) }))
    this.unproven = new Set(wanted.map(({ id }) => id))
    this.#lists = new Map(wanted.map(({ id, list }) => [id, list]))
    this.#bucket = new Bucket(listed, AFTER_ALL_TOPICS)
    this.#events = new Map(listed.map(({ shape, event }) => [shape, event]))
  }

  /** Adds to `news` what a log shows for the first time. */
  check(log: Log, news: Array<Decoding>): void {
    if (this.provenAddresses.has(log.address)) return
    const routes = this.#bucket.routes(log)
    const isFinal = routes.length > 0 || !this.#bucket.isChild(log.address)
    if (isFinal && routes.every((route) => this.#proven.has(route))) this.provenAddresses.add(log.address)
    for (const route of routes) {
      if (this.#proven.has(route)) continue
      const unproven = route.interests.filter((id) => this.unproven.has(id))
      if (unproven.length === 0) this.#proven.add(route)
      const watching = unproven.filter((id) => this.#lists.get(id)?.has(log.address, log.block) ?? true)
      if (watching.length > 0) this.#judge(route.shape, watching, log, news)
    }
  }

  #judge(shape: LogShape, interests: ReadonlyArray<string>, log: Log, news: Array<Decoding>): void {
    const event = this.#events.get(shape)!
    const subject = event.signature
    const isRead = log.topics.length === event.topics && decodes(shape.decode, log)
    // With a misplaced `indexed`, a log may be read as values that their types cannot have.
    const fits = isRead && compileFit(event.parameters)(log.topics.slice(1), log.data)
    const unreported = interests.filter((id) => !this.#reported.has(id))
    if (!fits && unreported.length === 0) return
    const fitting = fits ? [] : fittingSignatures(event, log)
    const problem = isRead && fitting.length === 0 ? null : describe(event, log, fitting)
    for (const interest of problem === null ? interests : unreported) {
      if (problem === null) this.unproven.delete(interest)
      else this.#reported.add(interest)
      news.push({ interest, subject, problem })
    }
  }
}

/**
 * Finds event signatures that have the right first topic but decode none of its logs, since `indexed` is not part of
 * that topic. Each signature is checked only until one of its logs decodes.
 */
export class SignatureCheck {
  /** By first topic. */
  readonly #wanted: Map<string | null, ReadonlyArray<Wanted>>
  /** Made at the first log of a topic. */
  readonly #checks = new Map<string, TopicCheck>()
  #found: ReadonlyArray<Decoding> = []

  constructor(
    interests: ReadonlyArray<{ readonly id: string; readonly watched: WatchedEvents | WatchedCalls }>,
    factories: Factories,
  ) {
    const wanted = interests.flatMap(({ id, watched }): ReadonlyArray<Wanted> => {
      const { addresses, factory } = watched
      const children = factory === null ? null : factories.of(factory)
      const list = listOfField(watched, "address")
      const own =
        watched.kind === "event" ? watched.events.map((event) => ({ id, addresses, children, event, list })) : []
      return factory === null
        ? own
        : [...own, { id, addresses: factory.addresses, children: null, event: factory.event }]
    })
    const checked = wanted.filter((one) => one.event.topic0 !== null && !isTokenStandard(one))
    this.#wanted = Map.groupBy(checked, ({ event }) => event.topic0)
  }

  /** Returns the findings of these logs and all earlier ones, because an earlier batch may not have been emitted. */
  check(logs: ReadonlyArray<Log>): ReadonlyArray<Decoding> {
    const news: Array<Decoding> = []
    let topic: string | undefined
    let check: TopicCheck | undefined
    for (const log of logs) {
      if (this.#wanted.size === 0) break
      if (log.topics[0] !== topic) {
        topic = log.topics[0]
        check = topic === undefined ? undefined : this.#checkOf(topic.toLowerCase())
      }
      if (check === undefined) continue
      check.check(log, news)
      if (check.unproven.size > 0) continue
      this.#wanted.delete(topic!.toLowerCase())
      this.#checks.delete(topic!.toLowerCase())
      check = undefined
    }
    for (const { provenAddresses } of this.#checks.values()) provenAddresses.clear()
    if (news.length > 0) this.#found = [...this.#found, ...news]
    return this.#found
  }

  #checkOf(topic: string): TopicCheck | undefined {
    const wanted = this.#wanted.get(topic)
    if (wanted !== undefined && !this.#checks.has(topic)) this.#checks.set(topic, new TopicCheck(wanted))
    return this.#checks.get(topic)
  }
}
