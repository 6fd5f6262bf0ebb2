import { afterEach } from "vitest"
import { MissingProgram } from "./programs.ts"

// Many suites run on both databases, so only a running test knows whether it needs a program.
afterEach(({ task, skip }) => {
  const error = task.result?.errors?.[0]
  if (error?.name === MissingProgram.name) skip(error.message)
})
