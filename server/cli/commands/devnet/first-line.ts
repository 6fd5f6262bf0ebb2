/* The demo's first line. Loading Effect and the command line takes a second or more, so this file imports neither. */
import { readDotEnvIn } from "../../process/read-dot-env.ts"

const MESSAGE = "Starting the demo: a local chain, the server and its console. This takes a few seconds."

const LOG_FORMAT = "BLOCKWATCHER_LOG_FORMAT"

const SIMULATION_FLAGS = /^(?:(?:--simulated|--faults[ =](?:none|some|all)|--seed[ =]\d+)(?: |$))+$/

const CHAIN_PORT = /(?:^| )--chain-port[ =]\d+(?= |$)/

/** Whether these flags are known to start the demo. Any others may ask for help, or be a mistake. */
const startsDemo = (flags: ReadonlyArray<string>): boolean => {
  const others = flags.join(" ").replace(CHAIN_PORT, "").trim()
  return others === "" || (flags.includes("--simulated") && SIMULATION_FLAGS.test(others))
}

/** Says that the demo is starting. In a JSON log that is an entry, as with `printText`, so that every line parses. */
export const printFirstLine = (flags: ReadonlyArray<string>): void => {
  if (!startsDemo(flags)) return
  const format = process.env[LOG_FORMAT] ?? readDotEnvIn(".").variables.get(LOG_FORMAT)
  const entry = { timestamp: new Date(), level: "INFO", fiber: "#0", message: MESSAGE }
  console.log(format?.toLowerCase() === "json" ? JSON.stringify(entry) : MESSAGE)
}
