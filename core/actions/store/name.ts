/** The name of the runtime's own database among the stores. */
export const RUNTIME = "runtime"
