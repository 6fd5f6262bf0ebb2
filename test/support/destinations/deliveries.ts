/* Deliveries as the runtime makes them, for tests of a destination on its own. */
import { Effect } from "effect"
import type { Match } from "../../../core/model/sink-event.ts"
import type { Json, Message, Sink, Waiting } from "../../../core/plugin/index.ts"

export const aMessage = (over: Partial<Message> = {}): Message => ({
  title: "Large outflow",
  severity: "warning",
  text: "250,000 USDC from Treasury to 0x7099…79C8",
  fields: [{ name: "Block", value: "19,000,000", url: "https://explorer.test/block/19000000" }],
  links: [{ name: "Transaction", url: "https://explorer.test/tx/0xab" }],
  time: 1_700_000_000_000,
  status: "match",
  retracted: false,
  test: false,
  monitor: "outflow",
  network: "mainnet",
  labels: {},
  ...over,
})

/** A message about the match or alert `key`. */
export interface Said {
  readonly key: string
  readonly message: Message
  readonly reopens?: Message
  /** The size of a gate's digest. */
  readonly matches?: number
  readonly event?: Readonly<Record<string, Json>>
  /** The key of the incident that its gate gave it. */
  readonly incident?: string
}

export const retractionOf = ({ key, message }: Said): Said => ({
  key,
  message: { ...message, retracted: true, text: `Removed by a reorg: ${message.text}` },
})

export const resolutionOf = ({ key, message }: Said): Said => ({
  key,
  message: { ...message, status: "resolved", text: "Resolved after 42 min", fields: [] },
})

export const reopeningOf = (firing: Said): Said => ({ ...retractionOf(resolutionOf(firing)), reopens: firing.message })

/** One delivery. Several items are a digest of `aggregate`. */
export const waitingOf = (receipts: Map<string, Json>, ...all: ReadonlyArray<Said>): Waiting => {
  const items = all.map(({ key, message, reopens, matches = 1, event = {}, incident }) => {
    const { monitor, network, status } = message
    const ofGate = status === "match" ? { incident } : { alert: { status, key: "", since: 0, id: key, incident } }
    const match = { id: key, monitor, network, event, ...(incident !== undefined && ofGate) } as Match
    const keep = (receipt: Json) => Effect.sync(() => void receipts.set(key, JSON.parse(JSON.stringify(receipt))))
    const receipt = message.retracted || message.status === "resolved" ? receipts.get(key) : undefined
    return { key, matches: Array.from({ length: matches }, () => match), message, reopens, receipt, keep }
  })
  const { key, message, matches, receipt, keep } = items[0]!
  const delivery = { id: key, body: "{}", attempt: 1, nonce: null, receipt, keep, items: Effect.succeed(items) }
  if (items.length > 1) return { event: { type: "digest", matches: items.flatMap((item) => item.matches) }, delivery }
  return {
    event: message.retracted ? { type: "retracted", match_id: key } : { type: "match", ...matches[0]! },
    delivery,
  }
}

/** Sends a backlog to a sink as the runtime does, without retries. Receipts are kept by key. */
export const sendAll = Effect.fnUntraced(function* (sink: Sink, receipts: Map<string, Json>, all: ReadonlyArray<Said>) {
  for (let sent = 0; sent < all.length;) {
    yield* sink.ready ?? Effect.void
    const backlog = all.slice(sent).map((said) => waitingOf(receipts, said))
    sent += yield* backlog.length > 1 && sink.deliverMany !== undefined
      ? sink.deliverMany(backlog)
      : Effect.as(sink.deliver(backlog[0]!.event, backlog[0]!.delivery), 1)
  }
})
