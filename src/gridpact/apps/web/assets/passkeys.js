// Shows the buttons for passkeys where browser and address allow them, and asks the device.
const works =
  window.PublicKeyCredential?.parseRequestOptionsFromJSON &&
  /[a-z]/i.test(location.hostname) &&
  !location.hostname.includes(":");

async function send(address, body) {
  const headers = { "content-type": "application/json" };
  const answer = await fetch(address, { method: "POST", headers, body: JSON.stringify(body) });
  if (!answer.ok) throw new Error(answer.statusText);
  return answer;
}

async function ask(address) {
  const options = await (await send(address.replace(/(?=\?|$)/, "/options"), {})).json();
  if (options.rp) {
    const publicKey = PublicKeyCredential.parseCreationOptionsFromJSON(options);
    return navigator.credentials.create({ publicKey });
  }
  const publicKey = PublicKeyCredential.parseRequestOptionsFromJSON(options);
  return navigator.credentials.get({ publicKey });
}

for (const part of works ? document.querySelectorAll("[data-passkey]") : []) {
  const problem = part.querySelector("[role=alert]");
  part.hidden = false;
  part.querySelector("button").addEventListener("click", async () => {
    problem.hidden = true;
    try {
      const answer = await send(part.dataset.passkey, await ask(part.dataset.passkey));
      location.assign(answer.url); // where the server led
    } catch {
      problem.hidden = false;
    }
  });
}
