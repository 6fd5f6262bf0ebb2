/* The server of the guide to deployment, with a local chain and a mock of the shop. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parseEnv } from "node:util"
import { Effect } from "effect"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { printed } from "../../support/code-blocks.ts"
import { startReceiver } from "../../support/receiver.ts"
import { rpcProxy } from "../../support/rpc-proxy.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { callData, StandardContracts } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { makeProject, NO_SOURCIFY, replaced, type Replacement, type Variables } from "../guide.ts"
import { ALICE, USDC } from "./addresses.ts"
import { pageBlocks } from "./page-blocks.ts"
import { startServer } from "./server.ts"
import { placeToken } from "./token.ts"

export const DEPLOYMENT = "docs/guides/deployment.md"

const { command } = pageBlocks(DEPLOYMENT)

const CONFIRMATIONS = 12

/** The arguments with which the systemd unit starts blockwatcher. */
const UNIT_ARGUMENTS = /^ExecStart=\S+ (.*)$/m.exec(
  readFileSync(join(import.meta.dirname, "../../../deploy/blockwatcher.service"), "utf8"),
)![1]

/** Moves the guide's absolute paths into the project. */
const LOCAL_PATHS: ReadonlyArray<Replacement> = [
  [/(?<=[ =])\/etc\//g, "etc/"],
  [" /opt/blockwatcher/", " ./"],
]

/** Replaces the durations and the process, which depend on the machine, with `…`. */
export const withAnyMachine = (shown: string): string =>
  shown.replaceAll(/\b(?:\d+ min )?\d+ s\b|process \d+ on \w+/g, "…")

/** Saves the files of the guide and of further pages, and follows its steps up to the start of the service. */
export const deploy = Effect.fnUntraced(function* (
  pages: ReadonlyArray<string>,
  variables: Variables,
  adapt: ReadonlyArray<Replacement> = [],
) {
  const chain = yield* anvil(["--chain-id", "1"])
  const contracts = new StandardContracts(chain)
  yield* placeToken(chain, USDC)
  yield* wait(async () => {
    await contracts.send(USDC, "mint(address, uint256)", ACCOUNT, 10n ** 12n)
    await chain.mine(97)
  })
  const endpoint = yield* rpcProxy(chain.url)
  const shop = yield* startReceiver()
  const settings = printed(DEPLOYMENT, "ini", "BLOCKWATCHER_SEEDS_DIR")
  const project = yield* makeProject([DEPLOYMENT, ...pages], { adapt: [...LOCAL_PATHS, NO_SOURCIFY, ...adapt] })
  const env = {
    ...(parseEnv(replaced(settings, /=\/etc\//g, "=etc/")) as Record<string, string>),
    BLOCKWATCHER_DATABASE_URL: yield* newDatabase,
    RPC_URL: endpoint.url,
    SHOP_URL: shop.origin,
    ...variables,
  }
  yield* project.run("mkdir -p etc/blockwatcher etc/systemd/system\ntouch etc/blockwatcher/env")
  yield* project.run(`systemctl() { :; }\n${command("systemctl enable")}`)

  /** Starts the unit's command as systemd would, and waits until the server is up. */
  const serve = (more: Variables = {}) =>
    startServer(project, `exec blockwatcher ${UNIT_ARGUMENTS}`, { ...env, ...more })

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
    waitFor(`status shows ${pattern}`, project.run(`${command("blockwatcher status").trimEnd()} || true`), (output) =>
      pattern.test(output),
    )

  return { ...project, endpoint, shop, serve, payAlice, statusWith }
})
