import { once } from "node:events"
import type { AddressInfo } from "node:net"
import { assert, describe, it } from "@effect/vitest"
import { execute, parse } from "graphql"
import { WebSocket, WebSocketServer } from "ws"
import type { FeedItem } from "../../core/index.ts"
import { projectionOf } from "../../server/graphql/projection.ts"
import { schema } from "../../server/graphql/schema.ts"
import { textFrames } from "../../server/http/websocket.ts"

const cursor = { primary: 7, secondary: 1 }
const common = { position: "p", network: 'a "network"' }
const match = {
  id: "1",
  monitor: "m",
  network: "n",
  cursor,
  time: null,
  event: { text: "two\nlines", list: [1, null] },
}
const items: ReadonlyArray<FeedItem> = [
  { _tag: "MatchEmitted", ...common, match, life: 1, emission: null, late: false },
  { _tag: "MatchEmitted", ...common, match: { ...match, time: 0 }, life: 2, emission: "e", late: true },
  { _tag: "MatchRetracted", ...common, monitor: "m", matchId: "1", life: 1, cursor },
  { _tag: "CheckpointAdvanced", ...common, checkpoint: { network: "n", cursor, updatedAt: 5 } },
]

describe("a subscriber that catches up", () => {
  it("gets WebSocket messages of every length intact", async () => {
    const messages = [2, 125, 126, 65_535, 65_536].map((bytes) => "é".padEnd(bytes - 1, "x"))
    const server = new WebSocketServer({ host: "127.0.0.1", port: 0 })
    server.on("connection", (_, { socket }) => socket.end(textFrames(messages)))
    await once(server, "listening")
    const received: Array<string> = []
    const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`)
    client.on("message", (data) => received.push(String(data)))
    await once(client, "close").finally(() => server.close())
    assert.deepStrictEqual(received, messages)
  })

  it.each([
    `subscription { feed { __typename position network
      ... on MatchEmitted { life emission late match { id monitor network event time cursor { primary secondary } } }
      ... on MatchRetracted { monitor matchId life cursor { primary } }
      ... on CheckpointAdvanced { checkpoint { network updatedAt cursor { secondary } } } } }`,
    `subscription ($on: Boolean!, $off: Boolean = false) { item: feed(after: "0") {
      position @skip(if: $on) network @include(if: $off) ...ids ... on MatchEmitted { match { kind: __typename } } } }
      fragment ids on MatchEmitted { match { id again: id } }`,
  ])("gets the same bytes as from the executor (%#)", (query) => {
    const args = { schema, document: parse(query), variableValues: { on: true }, contextValue: {} }
    assert.deepStrictEqual(
      items.map(projectionOf(args)),
      items.map((rootValue) => JSON.stringify(execute({ ...args, rootValue }))),
    )
  })
})
