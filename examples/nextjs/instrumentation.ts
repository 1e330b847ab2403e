/** Next.js calls this function once when the server starts. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    const { scheduleReports } = await import('./lib/report');
    const { runUntilShutdown } = await import('./lib/shutdown');
    runUntilShutdown(scheduleReports);
  }
}
