import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { promisify } from "node:util"
import { Effect } from "effect"
import { getAddress, pad, toEventSelector } from "viem"
import { expect, it, onTestFinished } from "vitest"
import { ACCOUNT, Anvil } from "../support/anvil.ts"
import { fromBundle } from "../support/bundle/bundled.ts"
import { emitterCall } from "../support/emitter.ts"
import { freePort } from "../support/free-port.ts"
import { postgresServer } from "../support/postgres-server.ts"
import { examplePath } from "../support/user-files.ts"
import { PATIENCE_MS } from "../support/wait.ts"

const postgres = postgresServer()

const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const API_TOKEN = "a-token-for-the-examples"

const argumentsFor = (file: string) => [
  "--conditions=blockwatcher-source",
  ...fromBundle(),
  examplePath(`deposits/${file}`),
]

it("the test of examples/deposits passes", async () => {
  const env = { ...process.env, TEST_DATABASE_URL: await Effect.runPromise(postgres.database) }
  const { stdout } = await promisify(execFile)(process.execPath, argumentsFor("ledger.test.ts"), { env })
  expect(stdout).toContain("pass 1")
})

it("examples/deposits credits a new customer, serves the API beside its routes, and stops", async () => {
  const anvil = await Anvil.start()
  onTestFinished(() => anvil.stop())
  const TOKEN = await anvil.deployEmitter()
  await anvil.mine(12)
  await anvil.client.request<any>({ method: "anvil_setChainId", params: [1] })
  const [DATABASE_URL, PORT] = [await Effect.runPromise(postgres.database), String(await freePort())]
  const env = { ...process.env, DATABASE_URL, API_TOKEN, PORT, TOKEN, RPC_URL: anvil.url }
  const service = spawn(process.execPath, argumentsFor("main.ts"), { env, stdio: ["ignore", "ignore", "inherit"] })
  onTestFinished(() => void service.kill("SIGKILL"))
  const ask = (path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${PORT}${path}`, init)
  const untilBalances = (balances: object) =>
    expect.poll(async () => (await ask(`/customers/${ALICE}`)).json(), { timeout: PATIENCE_MS }).toEqual({ balances })

  await untilBalances({})
  expect((await ask("/customers/alice", { method: "PUT" })).status).toBe(400)
  expect((await ask(`/customers/${ALICE}`, { method: "PUT" })).status).toBe(200)
  const topics = [toEventSelector("Transfer(address,address,uint256)"), pad("0x11"), pad(ALICE)]
  const hash = await anvil.client.sendUnsignedTransaction({
    from: ALICE,
    to: TOKEN,
    data: emitterCall({ topics, data: pad("0x05") }),
  })
  await anvil.client.waitForTransactionReceipt({ hash, pollingInterval: 20 })
  const paid = await anvil.client.sendUnsignedTransaction({ from: ACCOUNT, to: ALICE, value: 3n })
  await anvil.client.waitForTransactionReceipt({ hash: paid, pollingInterval: 20 })
  await anvil.mine(12)
  await untilBalances({ ETH: "3", [getAddress(TOKEN)]: "5" })

  const query = `/ops/graphql?query=${encodeURIComponent("{ networks { id } }")}`
  expect((await ask(query)).status).toBe(401)
  const answer = await ask(query, { headers: { authorization: `Bearer ${API_TOKEN}` } })
  expect(await answer.json()).toEqual({ data: { networks: [{ id: "eth" }] } })
  service.kill("SIGTERM")
  expect(await once(service, "exit")).toEqual([0, null])
})
