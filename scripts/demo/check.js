/** The check of the demo's drills. The argument is the URL of the account at the demo's store. */
const response = await fetch(`${process.argv[2]}/audit`);
console.log(await response.text());
if (!response.ok) process.exitCode = 1;
