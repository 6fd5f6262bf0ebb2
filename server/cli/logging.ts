import { Logger } from "effect"

/** Pretty logs on a terminal; otherwise one `key=value` line per entry. */
export const loggingLayer = Logger.layer([process.stdout.isTTY ? Logger.consolePretty() : Logger.consoleLogFmt])
