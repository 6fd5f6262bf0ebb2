import { afterAll, assert, beforeAll, describe, it, onTestFinished } from "@effect/vitest"
import { getLocation, Source } from "graphql"
import { graphql, webSocketClient } from "../support/graphql.ts"
import { serveFake } from "./serve-fake.ts"

let server: Awaited<ReturnType<typeof serveFake>>
beforeAll(async () => {
  server = await serveFake()
})
afterAll(() => server.close())

const TRANSPORTS: Record<string, (query: string) => Promise<ReadonlyArray<any>>> = {
  HTTP: async (query) => (await graphql(server.url, query)).errors,
  SSE: async (query) => {
    const headers = { "content-type": "application/json", accept: "text/event-stream" }
    const response = await fetch(server.url, { method: "POST", headers, body: JSON.stringify({ query }) })
    return JSON.parse(/^data: (.+)$/m.exec(await response.text())![1]!).errors
  },
  WebSocket: async (query) => {
    const client = webSocketClient(server.url)
    onTestFinished(() => client.dispose())
    const first = client.iterate({ query }).next()
    return first.then(
      ({ value }) => value.errors,
      (refusal) => refusal,
    )
  },
}

/** Counts how often graphql-js reads the text of an operation. A search for each error would read it for each line. */
const countReads = () => {
  const counter = { reads: 0 }
  Reflect.defineProperty(Source.prototype, "body", {
    configurable: true,
    set(this: Source, text: string) {
      const get = () => {
        counter.reads++
        return text
      }
      Reflect.defineProperty(this, "body", { get })
    },
  })
  onTestFinished(() => void Reflect.deleteProperty(Source.prototype, "body"))
  return counter
}

const LINES = 30_000
const times = (count: number, write: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => write(i)).join("\n  ")

/** Operations with a comma, which GraphQL ignores, before the place of each error. */
const OPERATIONS = {
  "unknown fields": `{ ${times(100, (i) => `,nope${i}`)} }`,
  "values that are hidden": `{ ${times(20, (i) => `a${i}: monitor(id: ,["""a\nb"""]) { id }`)} }`,
  "missing variables": `query (${times(20, (i) => `,$v${i}: Boolean!`)}) { ${times(20, (i) => `__typename @skip(if: $v${i})`)} }`,
  // The fake engine cannot look up a match.
  "failing resolvers": `{ ${times(20, (i) => `,a${i}: match(id: "m") { id }`)} }`,
  "a failing subscription": `subscription { ,matches(after: "trimmed") { __typename } }`,
}

describe.each(Object.entries(TRANSPORTS))("errors over %s", (transport, send) => {
  it.each(Object.entries(OPERATIONS))("locate %s without searching the operation", async (_name, operation) => {
    // The comment keeps the server from using the document that it has parsed for another transport.
    const query = "\n\r\n\r ".repeat(LINES / 3) + `${operation} # ${transport}`
    const expected = Array.from(query.matchAll(/,/g), ({ index }) => [getLocation(new Source(query), index + 1)])
    const counter = countReads()
    const errors = await send(query)
    assert.deepEqual(
      errors.map(({ locations }) => locations),
      expected,
      errors[0]?.message,
    )
    assert.isBelow(counter.reads, LINES)
  })
})
