import { Context, Effect } from "effect"
import type { Json } from "../../model/fields.ts"
import type { Message } from "../../model/message.ts"
import {
  digestBody,
  encodePayload,
  type Match,
  matchBody,
  retractedBody,
  type SinkEvent,
} from "../../model/sink-event.ts"
import { awaitable } from "../guard/awaitable.ts"
import type { Waiting } from "../contract/sink.ts"

const TEXT = 'quotes " and \n lines, \u{1f9ea}'

export const matchOf = (letter: string): Match => ({
  id: letter.repeat(64),
  monitor: "conformance",
  network: "conformance",
  event: { kind: "event", text: TEXT, amount: "115792089237316195423570985008687907853" },
})

export const firingOf = (letter: string): Match => {
  const match = matchOf(letter)
  return { ...match, alert: { status: "firing", key: "", since: 1_700_000_000, id: match.id } }
}

export const resolving = (letter: string, { alert }: Match): Match => ({
  ...matchOf(letter),
  alert: { ...alert!, status: "resolved" },
})

const messageOf = ({ monitor, network, alert }: Match, retracted: boolean): Message => ({
  title: "Conformance",
  severity: "warning",
  text: TEXT.replace("\n", "two"),
  fields: [{ name: "amount", value: "115792089237316195423570985008687907853", url: null }],
  links: [],
  time: null,
  status: alert?.status ?? "match",
  retracted,
  test: false,
  monitor,
  network,
  labels: {},
})

const exposed = <A>(effect: Effect.Effect<A>) => awaitable(effect, Context.empty())

/** Makes deliveries as the runtime does, and holds their receipts. */
export class Deliveries {
  /** The receipts that the sink has kept, by the key of their delivery item. */
  readonly receipts = new Map<string, Json>()

  match(match: Match): Waiting {
    return this.#of({ type: "match", ...match }, match.id, matchBody(encodePayload(match)), [match])
  }

  retraction(match: Match): Waiting {
    return this.#of({ type: "retracted", match_id: match.id }, `${match.id}-r`, retractedBody(match.id), [match])
  }

  digest(matches: ReadonlyArray<Match>): Waiting {
    return this.#of({ type: "digest", matches }, "d".repeat(64), digestBody(matches.map(encodePayload)), matches)
  }

  #of(event: SinkEvent, id: string, body: string, matches: ReadonlyArray<Match>): Waiting {
    const { receipts } = this
    const retracted = event.type === "retracted"
    const items = matches.map((match) => {
      const key = match.alert?.id ?? match.id
      return {
        key,
        matches: [match],
        message: messageOf(match, retracted),
        get receipt() {
          return retracted || match.alert?.status === "resolved" ? receipts.get(key) : undefined
        },
        keep: (receipt: Json) => exposed(Effect.sync(() => void receipts.set(key, receipt))),
      }
    })
    const delivery = {
      id,
      body,
      attempt: 1,
      nonce: null,
      network: matches[0]!.network,
      get receipt() {
        return items.length === 1 ? items[0]!.receipt : undefined
      },
      keep: (receipt: Json) => exposed(Effect.forEach(items, ({ keep }) => keep(receipt), { discard: true })),
      items: exposed(Effect.succeed(items)),
    }
    return { event, delivery }
  }
}
