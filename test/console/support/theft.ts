import { Effect } from "effect"
import { encodeErrorResult, encodeFunctionData, erc20Abi, type Hex, parseAbi } from "viem"
import { deployReserve, RESERVE_ABI, RESERVE_ADDRESS } from "../../../server/devnet/reserve.ts"
import { TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { THIEF } from "../../../server/devnet/theft.ts"
import { deployToken, TOKEN_ADDRESS } from "../../../server/devnet/token.ts"
import { makeWallet } from "../../../server/devnet/wallet.ts"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { startPuppets } from "../../support/puppets.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { rpcProxy } from "../../support/rpc-proxy.ts"
import { resourcesOf } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { startConsole } from "./start.ts"

const MIXER = `0x${"77".repeat(20)}` as const

/** The demo's theft, watched by the preset that pages in the demo. The thief then passes a part on. */
export const theftScene = Effect.gen(function* () {
  const chain = yield* anvil()
  const { client } = chain
  yield* deployToken(makeWallet(chain.url), ACCOUNT, [ACCOUNT])
  yield* deployReserve(makeWallet(chain.url), ACCOUNT)
  const [node, slack] = [yield* rpcProxy(chain.url), yield* startReceiver()]
  slack.always(respond(200, { body: "ok" }))
  const config = { url: node.url, chain_id: 31337, confirmations: 0, start: 4, poll_interval_ms: 200 }
  const names = { [TOKEN_ADDRESS]: "Devnet Dollar", [RESERVE_ADDRESS]: "Reserve" }
  const selector = { kind: "event", address: TOKEN_ADDRESS, event: TRANSFER, include: ["token"] }
  const app = yield* startConsole({
    tokens: true,
    publicUrl: "https://watch.example",
    resources: {
      networks: [{ id: "devnet", module: "evm-rpc", names, config }],
      sinks: [{ id: "slack", module: "slack", config: { url: slack.origin } }],
      monitors: [{ id: "transfers", network: "devnet", title: "Transfer", severity: "info", selector, sinks: [] }],
    },
  })
  const resources = resourcesOf(app.runtime)
  const reserve = yield* resources.inspectAddress("devnet", RESERVE_ADDRESS)
  for (const { definition } of yield* resources.generateMonitors(reserve, "funds-leaving", {}))
    yield* resources.putMonitor({ ...definition, sinks: ["slack"] })
  const sample = Effect.promise(async () => {
    await client.mine({ blocks: 2, interval: 31 })
    return Number(await client.getBlockNumber())
  }).pipe(Effect.flatMap((head) => waitForCheckpoint(app.runtime, "devnet", head)))
  const byThief = (to: Hex, data: Hex) => Effect.promise(() => client.sendTransaction({ account: THIEF, to, data }))

  yield* Effect.andThen(sample, sample)
  const theft = yield* byThief(
    RESERVE_ADDRESS,
    encodeFunctionData({ abi: RESERVE_ABI, functionName: "withdraw", args: [93] }),
  )
  yield* byThief(
    TOKEN_ADDRESS,
    encodeFunctionData({ abi: erc20Abi, functionName: "transfer", args: [MIXER, 10n ** 11n] }),
  )
  yield* sample
  const posted = Effect.sync(() => /#(\/matches\/\w+)/.exec(slack.requests.map(({ body }) => body).join())?.[1])
  const link = yield* waitFor("Slack has the alarm", posted, (found) => found !== undefined)

  const { deploy, act, transfer } = startPuppets(chain)
  const puppet = yield* deploy("<b>DEVD</b>", 6)
  const fake = yield* act(puppet, "write", [[transfer(RESERVE_ADDRESS, THIEF, 2n ** 128n)]], 10n ** 17n)
  const reverted = yield* act(puppet, "fail", [
    encodeErrorResult({ abi: parseAbi(["error Error(string)"]), args: ["not the owner"] }),
  ])
  return { ...app, node, link: link!, hashes: { theft, fake, reverted, unknown: `0x${"ab".repeat(32)}` } }
})
