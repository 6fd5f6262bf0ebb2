import type { Process } from "../../support/process.ts"
import { firstMissingLine } from "../guide.ts"

/** What a program has printed so far, on both of its outputs. */
export const logOf = ({ output }: Process): string => output.stdout + output.stderr

/** Waits until a program has printed exactly this text. */
export const untilPrinted = (program: Process, text: string) =>
  program.waitUntil(`it prints ${text}`, () => logOf(program).includes(text))

/** Waits until a program has printed the output that a page shows. */
export const untilShown = (program: Process, shown: string) =>
  program.waitUntil(`it prints ${shown}`, () => firstMissingLine(logOf(program), shown) === undefined)
