import { Redacted } from "effect"
import { afterAll, assert, beforeAll, describe, it, onTestFinished } from "vitest"
import { WebSocket } from "ws"
import { serveFake } from "./serve-fake.ts"

const APP = "https://app.example"
const OTHER = "https://app.example.org"
const token = Redacted.make("secret")

let server: Awaited<ReturnType<typeof serveFake>>
beforeAll(async () => {
  server = await serveFake({ token, allowedOrigins: [APP] })
})
afterAll(() => server.close())

const post = (body: unknown, headers: Record<string, string> = {}) =>
  fetch(server.url, {
    method: "POST",
    headers: { authorization: "Bearer secret", "content-type": "application/json", ...headers },
    body: JSON.stringify(body),
  })

const preflight = (url: string, origin: string) =>
  fetch(url, {
    method: "OPTIONS",
    headers: {
      origin,
      "access-control-request-method": "POST",
      "access-control-request-headers": "authorization,x-id",
    },
  })

const opensWebSocket = (url: string, origin: string) =>
  new Promise<boolean>((resolve) => {
    const socket = new WebSocket(url, "graphql-transport-ws", { origin })
    socket.on("error", () => resolve(false))
    socket.on("open", () => {
      socket.terminate()
      resolve(true)
    })
  })

const access = ({ status, headers }: Response) => [status, headers.get("access-control-allow-origin")]

const query = { query: "{ __typename }" }

describe("a page of another origin", () => {
  it("passes the preflight without a token if its origin is allowed", async () => {
    const response = await preflight(server.url, APP)
    assert.deepEqual(access(response), [204, APP])
    assert.strictEqual(response.headers.get("access-control-allow-headers"), "authorization,x-id")
    assert.deepEqual(access(await preflight(server.url, OTHER)), [403, null])
  })

  it("reads results and refusals if its origin is allowed, and still needs the token", async () => {
    assert.deepEqual(access(await post(query, { origin: APP })), [200, APP])
    assert.deepEqual(access(await post(query, { origin: APP, authorization: "" })), [401, APP])
    assert.deepEqual(access(await post(query, { origin: OTHER })), [403, null])
  })

  it("subscribes over SSE and WebSocket only if its origin is allowed", async () => {
    for (const [origin, expected] of [
      [APP, [200, APP]],
      [server.origin, [200, null]],
      [OTHER, [403, null]],
    ] as const) {
      const stream = await post(
        { query: "subscription { matches { __typename } }" },
        { origin, accept: "text/event-stream" },
      )
      await stream.body?.cancel()
      assert.deepEqual(access(stream), [...expected])
      assert.strictEqual(await opensWebSocket(server.url, origin), origin !== OTHER)
    }
  })

  it.each([
    ["is allowed by *", { token, allowedOrigins: ["*"] }, [204, OTHER], true],
    ["can only open a WebSocket if no origin is listed", { token }, [401, null], true],
    ["is refused without a token, whatever is listed", { allowedOrigins: ["*"] }, [403, null], false],
  ])("%s", async (_, options, expected, opens) => {
    const { url, close } = await serveFake(options)
    onTestFinished(close)
    assert.deepEqual(access(await preflight(url, OTHER)), expected)
    assert.strictEqual(await opensWebSocket(url, OTHER), opens)
  })
})

describe("a GraphQL client", () => {
  it("may send unknown request properties, but no malformed known ones", async () => {
    const response = await post({ ...query, id: "1", documentId: "abc" })
    assert.deepEqual(await response.json(), { data: { __typename: "Query" } })
    for (const body of [{ ...query, variables: 1 }, { ...query, operationName: 0 }, {}, null, "text"])
      for (const accept of ["*/*", "application/json", "application/graphql-response+json"])
        assert.strictEqual((await post(body, { accept })).status, 400, `${JSON.stringify(body)} for ${accept}`)
  })

  // Apollo, urql and Relay merge the objects of one type that have one `id`.
  it("is offered an id only where that identifies the object, and for an alert", async () => {
    const response = await post({ query: "{ schema: __schema { types { name fields { name } } } }" })
    const types: Array<{ name: string; fields: Array<{ name: string }> | null }> = JSON.parse(await response.text())
      .data.schema.types
    const resources = ["List", "Monitor", "Network", "Route", "Silence", "Sink", "Watch"]
    assert.sameMembers(
      types.filter(({ fields }) => fields?.some(({ name }) => name === "id")).map(({ name }) => name),
      [...resources, "ActionDelivery", "ActionEvent", "ActionOutcome", "Alert", "AuditEntry", "DeadLetter", "Match"],
    )
  })

  it("gets all four fields of PageInfo", async () => {
    const page = "{ pageInfo { hasPreviousPage hasNextPage startCursor endCursor } }"
    const response = await post({
      query: `{ matches(first: 1) ${page} deadLetters(network: "devnet", first: 1) ${page} }`,
    })
    const flags = { hasPreviousPage: false, hasNextPage: true }
    assert.deepEqual(await response.json(), {
      data: {
        matches: { pageInfo: { ...flags, hasNextPage: false, startCursor: null, endCursor: "p0" } },
        deadLetters: { pageInfo: { ...flags, startCursor: "c1", endCursor: "c1" } },
      },
    })
  })
})

const probes = () =>
  Promise.all(["/servingz", "/readyz"].map(async (path) => (await fetch(server.origin + path)).status))

it("/servingz passes while a network has an error, and fails without the database", async () => {
  const { engine } = server
  engine.health = { ...engine.health, networks: [{ id: "devnet", state: "FAILED", error: "refused", owes: [] }] }
  assert.deepEqual(await probes(), [200, 503])
  engine.health = { ...engine.health, storage: "no answer" }
  assert.deepEqual(await probes(), [503, 503])
})
