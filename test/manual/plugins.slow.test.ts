import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseEther } from "viem"
import { anvil } from "../support/anvil.ts"
import { printed } from "../support/code-blocks.ts"
import { writeFiles } from "../support/process.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { StandardContracts } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { servePage } from "./serve-page.ts"

const PAGE = "docs/guides/plugins.md"
const SINK = "my-plugins/tickets/index.ts"

const WETH = "0xC02aaA39b223FE8D0A0e5C4F27eAD9083C756Cc2"
const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const PRICE = respond(200, { body: JSON.stringify({ usd: 3000, decimals: 18 }) })

const command = (text: string) => printed(PAGE, "sh", text)
const shown = (text: string) => printed(PAGE, "text", text)

it.live("the guide to sinks and functions works as printed", () =>
  Effect.gen(function* () {
    const node = yield* anvil(["--chain-id", "1"])
    const contracts = new StandardContracts(node)
    yield* wait(async () => {
      const bytecode = await node.client.getCode({ address: await contracts.token() })
      await node.client.setCode({ address: WETH, bytecode: bytecode! })
      await node.mine(5)
    })
    const payAlice = wait(async () => {
      await contracts.send(WETH, "mint(address,uint256)", ALICE, parseEther("400"))
      await node.mine(2)
    })

    const desk = yield* startReceiver()
    const prices = yield* startReceiver()
    prices.always(PRICE)
    const project = yield* makeProject([PAGE], {
      adapt: (code) =>
        code
          .replace("https://your-endpoint.example", node.url)
          .replace("https://desk.example", desk.origin)
          .replace("https://prices.example", prices.origin)
          .replace("chain_id: 1,", "chain_id: 1, abi_services: false,"),
    })
    const sink = readFileSync(join(project.cwd, SINK), "utf8")
    const saveSink = (code: string) => writeFiles(project.cwd, { [SINK]: code })

    assertShows(yield* project.run(`rm -r my-plugins/tickets\n${command("plugin new")}`), shown("Wrote"))
    yield* saveSink(sink)

    const server = yield* servePage(PAGE, project)
    yield* server.waitForOutput("npx blockwatcher status", "eth running 6")
    assert.notInclude(server.output.stdout, "level=WARN")

    desk.next(respond(503))
    yield* payAlice
    yield* server.waitForLog("attempt 1")
    yield* desk.waitUntil((requests) => requests.length === 2)
    yield* wait(() => node.reorg(3).then(() => node.mine(1)))
    yield* desk.waitUntil((requests) => requests.length === 3)
    assertShows(desk.requests.map(({ method, path, body }) => `${method} ${path} ${body}`).join("\n"), shown("DELETE"))
    assert.strictEqual(new Set(desk.requests.map(({ path }) => path)).size, 1)
    assert.strictEqual(desk.requests[0]!.headers["authorization"], "Bearer your-token")

    prices.always(respond(404))
    yield* payAlice
    yield* server.waitForText("kept as a dead letter")
    yield* server.waitForOutput("npx blockwatcher status", shown("returned 404"))
    prices.always(PRICE)
    yield* project.run(command("replay"), { env: server.env })
    yield* desk.waitUntil((requests) => requests.length === 4)
    assert.include(desk.requests[3]!.body.toString(), '"reads":{"usd":"1200000"}')

    yield* saveSink(`${sink}const = 1\n`)
    yield* server.waitForText("was not loaded")
    yield* saveSink(sink)
    yield* server.waitForLog("was replaced")
  }),
)
