/* The command `npm run simulate`, which prints a line for each seed. flags.ts describes its flags. */
import { fork } from "node:child_process"
import { once } from "node:events"
import { availableParallelism } from "node:os"
import { chosenSeeds, commandFor, flags } from "./flags.ts"
import { type Played, startPlayer } from "./player.ts"

const waiting = chosenSeeds()
const count = waiting.length
const failed: Array<number> = []
const seedsThatReached = new Map<string, number>()
let played = 0

const tell = ({ seed, cpuMs, traceHash, reached, violations }: Played): void => {
  played++
  for (const name of reached) seedsThatReached.set(name, (seedsThatReached.get(name) ?? 0) + 1)
  const trace = traceHash === null ? "" : `, trace ${traceHash}`
  console.log(`seed ${seed} ${violations.length === 0 ? "passed" : "failed"}${trace} (${cpuMs} ms of CPU)`)
  if (violations.length === 0) return
  failed.push(seed)
  // A mutant's seed ends with the violation that catches it.
  const shown = flags.mutant === undefined ? violations.slice(0, 5) : violations
  for (const violation of shown) console.log(`  ${violation}`)
  if (shown.length < violations.length) console.log(`  and ${violations.length - shown.length} more`)
  console.log(`  To repeat it: ${commandFor(seed)}`)
}

const playHere = async (): Promise<void> => {
  const { play, close } = await startPlayer(flags)
  for (const seed of waiting) tell(await play(seed, flags.seed === undefined ? undefined : console.log))
  await close()
}

const playInWorker = async (): Promise<void> => {
  const child = fork(import.meta.filename, process.argv.slice(2), {
    // Most allocations are short-lived, so more heap means less garbage collection.
    execArgv: ["--max-semi-space-size=64"],
    env: { ...process.env, SIMULATION_WORKER: "1" },
  })
  const sendNext = () => (waiting.length > 0 ? child.send(waiting.shift()!) : child.disconnect())
  child.on("message", (message) => {
    tell(message as Played)
    sendNext()
  })
  sendNext()
  await once(child, "exit")
}

const playForParent = async (): Promise<void> => {
  const { play, close } = await startPlayer(flags)
  process.on("message", (seed: number) => void play(seed).then((result) => process.send!(result)))
  await once(process, "disconnect")
  await close()
}

if (process.env["SIMULATION_WORKER"] === undefined) {
  const workers = flags.seed === undefined ? Math.min(count, Number(flags.workers ?? availableParallelism())) : 1
  await (workers === 1 ? playHere() : Promise.all(Array.from({ length: workers }, playInWorker)))
  for (const name of count > 1 ? [...seedsThatReached.keys()].toSorted() : [])
    console.log(`${seedsThatReached.get(name)} reached "${name}"`)
  const list = failed.toSorted((a, b) => a - b).join(" ")
  console.log(
    `${played} of ${count} seeds played in ${Math.round(process.uptime())} s, ${failed.length} failed${list && `: ${list}`}`,
  )
  process.exitCode = failed.length > 0 || played < count ? 1 : 0
} else await playForParent()

// A runtime that was killed during a write never finishes closing, and its timers would keep the process alive.
process.stdout.write("", () => process.exit())
