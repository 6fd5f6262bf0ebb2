/** The origin of the services that Safe itself runs. */
export const SAFE_ORIGIN = "https://api.safe.global"
