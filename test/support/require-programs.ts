import { findProgram, howToInstall, type Program, PROGRAMS, RUN_SETUP, settingOf } from "./programs.ts"

/** Fails with advice if programs are missing, and otherwise passes their paths on to the test workers. */
export const requirePrograms = (programs: Readonly<Record<string, Program>>): void => {
  const missing: Array<string> = []
  for (const [name, program] of Object.entries(programs)) {
    const path = findProgram(name, program)
    if (path === undefined) missing.push(howToInstall(name, program))
    else process.env[settingOf(name)] = path
  }
  if (missing.length > 0) throw new Error([RUN_SETUP, ...missing].join("\n"))
}

/** Vitest's global setup. */
export const setup = (): void => requirePrograms(PROGRAMS)
