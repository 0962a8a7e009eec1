// Sends a payment again if its reply is lost. It has no client library, whose start would take long under emulation.
const { connect } = require("node:net");

/** @param {number} tries */
function credit(tries) {
  const link = connect(6379, "n1").setTimeout(1000, () => link.destroy());
  link.on("error", () => {}).on("close", () => tries > 1 && credit(tries - 1));
  link.on("data", (reply) => {
    if (String(reply) !== ":2\r\n") process.exit(0);
    console.error("credited twice");
    process.exit(1);
  });
  link.write("*2\r\n$4\r\nINCR\r\n$1\r\nb\r\n");
}

credit(2);
