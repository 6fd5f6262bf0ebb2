/* Runs the service and the bank of the guide "Pay out". */
import { Effect } from "effect"
import { assert } from "vitest"
import { freePort } from "../../support/free-port.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { makeProject, type Replacement, type Variables } from "../guide.ts"

export const PAYOUTS = "docs/guides/payouts.md"

const AN_HOUR_LATER = { NODE_OPTIONS: "--import=data:text/javascript,const{now}=Date;Date.now=()=>now()+3600000" }

/** Makes the guide's project with its tables, and starts its bank. */
export const makePayoutService = Effect.fnUntraced(function* (...changes: ReadonlyArray<Replacement>) {
  const port = wait(freePort)
  const ports = yield* Effect.all({ 3000: port, 4000: port, 5001: port })
  const freePorts = Object.entries(ports).map(([fixed, free]): Replacement => [
    new RegExp(`\\b${fixed}\\b`, "g"),
    `${free}`,
  ])
  const { start, run } = yield* makeProject([PAYOUTS], {
    env: { DATABASE_URL: yield* newDatabase, BLOCKWATCHER_API_TOKEN: "5e".repeat(32) },
    port: ports[4000],
    adapt: [...changes, ...freePorts],
  })
  const runUntil = (script: string, text: string) =>
    waitFor(`${script} prints ${text}`, run(script), (output) => output.includes(text))
  const serve = Effect.fnUntraced(function* (file: string, fixedPort: number, env: Variables = {}) {
    const server = yield* start(`exec node ${file} 2>&1`, env)
    const probe = run(`if (: > /dev/tcp/127.0.0.1/${fixedPort}); then echo listening; fi`)
    yield* waitFor(`${file} listens`, probe, (output) => output.includes("listening") || server.hasEnded())
    assert.isFalse(server.hasEnded(), server.output.stdout)
    return server
  })

  yield* run('psql "$DATABASE_URL" -f schema.sql')
  const bank = yield* serve("bank.ts", 5001)
  return {
    run,
    runUntil,
    bank,
    startService: serve("main.ts", 3000),
    startServiceAnHourLater: serve("main.ts", 3000, AN_HOUR_LATER),
  }
})
