/* The server of the guide to deployment, with a local chain and a mock of the shop. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parseEnv } from "node:util"
import { Effect } from "effect"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { printed } from "../support/code-blocks.ts"
import { freePort } from "../support/free-port.ts"
import { startReceiver } from "../support/receiver.ts"
import { rpcProxy } from "../support/rpc-proxy.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { wait, waitFor } from "../support/wait.ts"
import { makeProject } from "./guide.ts"

export const DEPLOYMENT = "docs/guides/deployment.md"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const CONFIRMATIONS = 12

/** The arguments with which the systemd unit starts blockwatcher. */
const UNIT_ARGUMENTS = /^ExecStart=\S+ (.*)$/m.exec(
  readFileSync(join(import.meta.dirname, "../../deploy/blockwatcher.service"), "utf8"),
)![1]

/** Moves the guide's absolute paths into the project, and keeps the network from asking Sourcify. */
const adapt = (code: string) =>
  code
    .replaceAll(/(?<=[ =])\/etc\//g, "etc/")
    .replaceAll(" /opt/blockwatcher/", " ./")
    .replace("chain_id: 1,", "chain_id: 1, abi_services: false,")

/** The output on a page that contains a text, without the durations and the process that depend on the machine. */
export const shownOn = (page: string, text: string): string =>
  printed(page, "text", text).replaceAll(/\b(?:\d+ min )?\d+ s\b|process \d+ on \w+/g, "…")

/** Saves the files of the guide and of further pages, and follows its steps up to the start of the service. */
export const deploy = Effect.fnUntraced(function* (pages: ReadonlyArray<string>, variables: Record<string, string>) {
  const chain = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(chain)
  yield* wait(async () => {
    const bytecode = await chain.client.getCode({ address: await contracts.token() })
    await chain.client.setCode({ address: USDC, bytecode: bytecode! })
    await contracts.send(USDC, "mint(address, uint256)", ACCOUNT, 10n ** 12n)
    await chain.mine(97)
  })
  const endpoint = yield* rpcProxy(chain.url)
  const shop = yield* startReceiver()
  const settings = printed(DEPLOYMENT, "ini", "BLOCKWATCHER_SEEDS_DIR")
  const port = yield* wait(freePort)
  const project = yield* makeProject([DEPLOYMENT, ...pages], { adapt, env: { BLOCKWATCHER_PORT: String(port) } })
  const env = {
    ...(parseEnv(adapt(settings)) as Record<string, string>),
    BLOCKWATCHER_DATABASE_URL: yield* newDatabase,
    RPC_URL: endpoint.url,
    SHOP_URL: shop.origin,
    ...variables,
  }
  yield* project.run("mkdir -p etc/blockwatcher etc/systemd/system\ntouch etc/blockwatcher/env")
  yield* project.run(`systemctl() { :; }\n${printed(DEPLOYMENT, "sh", "systemctl enable")}`)

  /** Starts the unit's command as systemd would, and waits until the server is up. */
  const serve = Effect.fnUntraced(function* (more: Record<string, string> = {}) {
    const server = yield* project.start(`exec blockwatcher ${UNIT_ARGUMENTS}`, { ...env, ...more })
    yield* server.waitUntil("the server is up", () => server.output.stdout.includes("blockwatcher is up"))
    return server
  })

  /** Pays Alice, confirms the payment, and returns its transaction's hash. */
  const payAlice = (usdc: bigint) =>
    wait(async () => {
      const data = callData("transfer(address, uint256)", ALICE, usdc * 10n ** 6n)
      const { transactionHash } = await contracts.transact({ to: USDC, data })
      await chain.mine(CONFIRMATIONS)
      return transactionHash
    })

  /** Runs `status` until its output fits a pattern, and returns that output. */
  const statusWith = (pattern: RegExp) =>
    waitFor(
      `status shows ${pattern}`,
      project.run(`${printed(DEPLOYMENT, "sh", "blockwatcher status").trimEnd()} || true`),
      (output) => pattern.test(output),
    )

  return { ...project, origin: `http://127.0.0.1:${port}`, endpoint, shop, serve, payAlice, statusWith }
})
