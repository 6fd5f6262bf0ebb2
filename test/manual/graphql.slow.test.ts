import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { createClient } from "graphql-ws"
import { WebSocket } from "ws"
import { printed } from "../support/code-blocks.ts"
import { wait, waitFor, waitUntil } from "../support/wait.ts"
import { assertShows, makeProject, replaced } from "./guide.ts"
import { startDemo, withAnyTraffic } from "./support/demo.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const PAGE = "docs/guides/graphql.md"

const env = { BLOCKWATCHER_API_TOKEN: "demo-token" }
const authorization = `Bearer ${env.BLOCKWATCHER_API_TOKEN}`

interface Page {
  readonly nodes: ReadonlyArray<{ readonly id: string }>
  readonly pageInfo: { readonly hasNextPage: boolean; readonly endCursor: string }
}

interface Item {
  readonly position: string
  readonly match?: { readonly id: string }
  readonly matchId?: string
}

const { command, shown } = pageBlocks(PAGE, withAnyTraffic)

const operation = (name: string) => printed(PAGE, "graphql", name)

const assertAnswers = (answer: string, text: string) => assertShows(answer, shown(text))

/** Runs the page's subscription over WebSocket, and collects its items until the scope ends. */
const subscribe = Effect.fnUntraced(function* (url: string, after: string) {
  const options = { url: url.replace("http", "ws"), webSocketImpl: WebSocket, connectionParams: { authorization } }
  const client = yield* Effect.acquireRelease(
    Effect.sync(() => createClient(options)),
    (opened) => wait(async () => opened.dispose()),
  )
  const items: Array<Item> = []
  client.subscribe<{ feed: Item }>(
    { query: operation("subscription Follow"), variables: { after } },
    { next: ({ data }) => void items.push(data!.feed), error: () => {}, complete: () => {} },
  )
  return items
})

it.live("the guide's operations add a monitor, page through its matches and resume its feed", () =>
  Effect.gen(function* () {
    const { apiUrl } = yield* startDemo(env)
    const send = (query: string, variables: object = {}) =>
      wait(async () => {
        const headers = { authorization, "content-type": "application/json" }
        return (await fetch(apiUrl, { method: "POST", headers, body: JSON.stringify({ query, variables }) })).text()
      })

    const project = yield* makeProject([PAGE], { env, adapt: [["http://127.0.0.1:4000/graphql", apiUrl]] })
    assertAnswers(yield* project.run(command("curl")), '"me"')

    const addMonitor = operation("AddMonitor")
    assertAnswers(yield* send(addMonitor), '"warning"')
    assertAnswers(yield* send(replaced(addMonitor, "args.value", "args.amount")), '"errors"')

    const readPage = (after?: string) => send(operation("query Page"), { after })
    const pageOf = (answer: string): Page => JSON.parse(answer).data.matches
    const first = yield* waitFor("there are two pages", readPage(), (answer) => pageOf(answer).pageInfo.hasNextPage)
    assertAnswers(first, '"pageInfo"')
    const pages = [pageOf(first)]
    while (pages.at(-1)!.pageInfo.hasNextPage) pages.push(pageOf(yield* readPage(pages.at(-1)!.pageInfo.endCursor)))

    const live = yield* subscribe(apiUrl, pages.at(-1)!.pageInfo.endCursor)
    yield* waitUntil("a match arrives", () => live.some(({ match }) => match !== undefined))
    // A rewind retracts Alice's matches, whereas the demo's next reorg may not hit any.
    const { nodes } = JSON.parse(yield* send('{ matches(monitor: "to-alice") { nodes { cursor { primary } } } }')).data
      .matches
    const to = Number(nodes[0].cursor.primary) - 1
    assert.notInclude(yield* send(`mutation { rewindNetwork(id: "devnet", to: { primary: ${to} }) { id } }`), "errors")
    const hasRetraction = () => live.slice(live.findIndex(({ match }) => match)).some(({ matchId }) => matchId)
    yield* waitUntil("a retraction follows", hasRetraction)
    const seen = [...live]
    assertAnswers(seen.map((feed) => JSON.stringify({ data: { feed } })).join("\n"), '"feed"')

    const resumed = yield* subscribe(apiUrl, seen[0]!.position)
    yield* waitUntil("the second subscription catches up", () => resumed.length >= seen.length - 1)
    const idsOf = (items: ReadonlyArray<Item>) => items.map(({ match, matchId }) => match?.id ?? `${matchId} retracted`)
    assert.deepStrictEqual(idsOf(resumed.slice(0, seen.length - 1)), idsOf(seen.slice(1)))
  }),
)
