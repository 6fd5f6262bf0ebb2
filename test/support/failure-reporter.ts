import type { Reporter } from "vitest/node"

/** Repeats the failed tests and unhandled errors at the very end, because often only the tail of a log is shown. */
export default class FailureReporter implements Reporter {
  readonly onTestRunEnd: NonNullable<Reporter["onTestRunEnd"]> = (modules, unhandledErrors) => {
    for (const module of modules) {
      for (const { message } of module.errors()) console.log(`FAILED ${module.relativeModuleId}: ${firstLine(message)}`)
      for (const test of module.children.allTests("failed")) {
        const message = firstLine(test.result().errors?.[0]?.message ?? "")
        console.log(`FAILED ${module.relativeModuleId} > ${test.fullName}: ${message}`)
      }
    }
    for (const { message } of unhandledErrors) console.log(`UNHANDLED: ${firstLine(message)}`)
  }
}

const firstLine = (text: string): string => text.split("\n")[0]!.slice(0, 300)
