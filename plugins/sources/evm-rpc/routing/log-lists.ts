import { errorText, type Fields } from "../../../../core/plugin/index.ts"
import type { LogList } from "../selectors/other-logs.ts"
import type { Log } from "../wire/logs.ts"
import { LogMatcher, makeShapes } from "./log-matcher.ts"
import { Form, isTokenStandard } from "./signature-check.ts"

/** The logs of one list with their fields, in order, or why one of them does not decode. */
export type Selection = ReadonlyMap<Log, Fields> | { readonly problem: string }

/** Finds the logs of one entry of a selector's `logs`. */
export class LogListMatcher {
  readonly list: LogList
  readonly #matcher: LogMatcher
  /** The ways to decode the list's events, by first topic. */
  readonly #forms: ReadonlyMap<string | null | undefined, ReadonlyArray<Form>>

  constructor(list: LogList) {
    const shapeOf = makeShapes()
    const listed = list.events.map((event) => ({
      id: list.name,
      addresses: null,
      children: null,
      event,
      shape: shapeOf(event),
    }))
    this.list = list
    this.#matcher = new LogMatcher(listed)
    this.#forms = Map.groupBy(
      listed.map(({ event, shape }) => new Form(event, shape)),
      ({ event }) => event.topic0,
    )
  }

  /** Selects and decodes the list's logs. `logs` must be those of the list's addresses. */
  select(logs: ReadonlyArray<Log>): Selection {
    const selected = new Map<Log, Fields>()
    for (const log of logs) {
      const topic0 = log.topics[0]?.toLowerCase()
      const problem = this.#problemOf(topic0, log)
      if (problem !== null) return { problem }
      const [route] = this.#matcher.routes(topic0, log)
      if (route === undefined) continue
      const { name, signature, decode } = route.shape
      try {
        selected.set(log, { name, signature, address: log.address, args: decode(log.topics, log.data) })
      } catch (error) {
        return { problem: `a log of ${log.address} does not decode as ${signature}: ${errorText(error)}` }
      }
    }
    return selected
  }

  #problemOf(topic0: string | undefined, log: Log): string | null {
    const forms = this.#forms.get(topic0)
    if (forms === undefined) return null
    const own = forms.find(({ event }) => event.topics === log.topics.length)
    if (own !== undefined) return own.problem(log)
    const isOtherStandard = this.list.addresses === null && forms.every(({ event }) => isTokenStandard(event))
    return isOtherStandard ? null : forms[0]!.problem(log)
  }
}
