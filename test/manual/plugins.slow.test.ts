import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseEther } from "viem"
import { anvil } from "../support/anvil.ts"
import { writeFiles } from "../support/process.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { StandardContracts } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject, NO_SOURCIFY } from "./guide.ts"
import { ALICE, WETH } from "./support/addresses.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted, untilShown } from "./support/program-output.ts"
import { startServer, untilStatusShows } from "./support/server.ts"
import { placeToken } from "./support/token.ts"

const PAGE = "docs/guides/plugins.md"
const { command, shown } = pageBlocks(PAGE)
const reference = pageBlocks("docs/reference/plugins.md")
const SINK = "my-plugins/tickets/index.ts"

const PRICE = respond(200, { body: JSON.stringify({ usd: 3000, decimals: 18 }) })

it.live("the guide to sinks and functions works as printed", () =>
  Effect.gen(function* () {
    const node = yield* anvil(["--chain-id", "1"])
    const contracts = new StandardContracts(node)
    yield* placeToken(node, WETH)
    yield* wait(() => node.mine(5))
    const payAlice = wait(async () => {
      await contracts.send(WETH, "mint(address,uint256)", ALICE, parseEther("400"))
      await node.mine(2)
    })

    const desk = yield* startReceiver()
    const prices = yield* startReceiver()
    prices.always(PRICE)
    const project = yield* makeProject([PAGE], {
      adapt: [
        ["https://your-endpoint.example", node.url],
        ["https://desk.example", desk.origin],
        ["https://prices.example", prices.origin],
        NO_SOURCIFY,
      ],
    })
    const sink = readFileSync(join(project.cwd, SINK), "utf8")
    const saveSink = (code: string) => writeFiles(project.cwd, { [SINK]: code })

    assertShows(yield* project.run(`rm -r my-plugins/tickets\n${command("plugin new")}`), shown("Wrote"))
    yield* saveSink(sink)

    const server = yield* startServer(project, `exec 2>&1\n${command("serve")}`)
    yield* untilStatusShows(project, "eth running 6")
    assert.notInclude(server.output.stdout, "level=WARN")

    desk.next(respond(503))
    yield* payAlice
    yield* untilShown(server, shown("attempt 1"))
    yield* desk.waitUntil((requests) => requests.length === 2)
    yield* wait(() => node.reorg(3).then(() => node.mine(1)))
    yield* desk.waitUntil((requests) => requests.length === 3)
    assertShows(desk.requests.map(({ method, path, body }) => `${method} ${path} ${body}`).join("\n"), shown("DELETE"))
    assert.strictEqual(new Set(desk.requests.map(({ path }) => path)).size, 1)
    assert.strictEqual(desk.requests[0]!.headers["authorization"], "Bearer your-token")

    prices.always(respond(404))
    yield* payAlice
    yield* untilPrinted(server, "kept as a dead letter")
    yield* untilStatusShows(project, reference.shown("returned 404"))
    prices.always(PRICE)
    yield* project.run(reference.command("replay"))
    yield* desk.waitUntil((requests) => requests.length === 4)
    assert.include(desk.requests[3]!.body.toString(), '"reads":{"usd":"1200000"}')

    yield* saveSink(`${sink}const = 1\n`)
    yield* untilPrinted(server, "was not loaded")
    yield* saveSink(sink)
    yield* untilShown(server, reference.shown("was replaced"))
  }),
)
